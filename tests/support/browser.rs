//! Evaluates a script on an HTML page in headless Chromium. The script is appended to the page and its result is read
//! from the dumped DOM.

use std::path::PathBuf;
use std::process::Command;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use sha2::{Digest, Sha256};
use tempfile::TempDir;

use super::prerequisites::find_program;
use super::wait::TimedCommand as _;

/// The window size in pixels and the preferred color scheme.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Viewport {
    pub width: u32,
    pub height: u32,
    pub dark: bool,
}

/// A laptop-sized window with the light theme.
pub(crate) const DESKTOP: Viewport = Viewport { width: 1280, height: 800, dark: false };

/// The narrowest window that Chromium allows. Run [`PHONE_WIDTH_SCRIPT`] to narrow the page further.
pub(crate) const PHONE: Viewport = Viewport { width: 500, height: 844, dark: false };
/// Script that narrows the page to the 390 pixels of a phone.
pub(crate) const PHONE_WIDTH_SCRIPT: &str = "document.documentElement.style.width = '390px';";

/// Finds Chromium or Chrome on the `PATH`. Panics if there is none.
fn find_chromium() -> PathBuf {
    let names = ["chromium", "chromium-browser", "google-chrome"];
    names.into_iter().find_map(find_program).expect("this test needs chromium on the PATH; see CONTRIBUTING.md")
}

/// Runs `script` as a function body on `page` and returns its result as JSON. The page's Content Security Policy
/// stays in force, extended only by the hash of this script.
pub(crate) fn evaluate_in_browser(page: &str, viewport: Viewport, script: &str) -> Value {
    let script = format!(
        "const found = (() => {{ {script} }})(); const bytes = new TextEncoder().encode(JSON.stringify(found)); \
         document.documentElement.dataset.found = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));"
    );
    let hash = format!("script-src 'sha256-{}'", STANDARD.encode(Sha256::digest(script.as_bytes())));
    let page = page.replacen("script-src", &hash, 1);
    let page = page.replacen("</body>", &format!("<script>{script}</script></body>"), 1);
    let directory = TempDir::new().expect("a folder");
    let file = directory.path().join("page.html");
    std::fs::write(&file, page).expect("a file");
    let output = Command::new(find_chromium())
        .args(["--headless", "--no-sandbox", "--disable-gpu", "--disable-background-networking", "--no-first-run"])
        .args(["--hide-scrollbars", "--dump-dom"])
        .arg(format!("--blink-settings=preferredColorScheme={}", u8::from(!viewport.dark)))
        .arg(format!("--user-data-dir={}", directory.path().join("profile").display()))
        .arg(format!("--window-size={},{}", viewport.width, viewport.height))
        .arg(format!("file://{}", file.display()))
        .timed_output()
        .expect("chromium runs");
    let dom = String::from_utf8_lossy(&output.stdout);
    let encoded = dom.split_once("data-found=\"").and_then(|(_, rest)| rest.split_once('"')).map(|(value, _)| value);
    let encoded = encoded.unwrap_or_else(|| panic!("the script failed: {}", String::from_utf8_lossy(&output.stderr)));
    serde_json::from_slice(&STANDARD.decode(encoded).expect("base64")).expect("JSON")
}
