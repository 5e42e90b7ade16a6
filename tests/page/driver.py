"""Drives galera-rca.html in a browser as a user would. Shared by the tests, the screenshots and the benchmark."""

import os
import re
import shutil
from contextlib import contextmanager
from pathlib import Path

from marionette_driver.marionette import Marionette
from playwright.sync_api import expect, sync_playwright

ROOT = Path(__file__).resolve().parents[2]
SAMPLES = ROOT / "samples"
PAGE = Path(os.environ.get("GALERA_RCA_PAGE", ROOT / "target/galera-rca.html")).resolve()
PROGRAM = Path(os.environ.get("GALERA_RCA", ROOT / "target/debug/galera-rca")).resolve()
DESKTOP, PHONE = {"width": 1280, "height": 800}, {"width": 390, "height": 844}
THREE_LOGS = sorted((SAMPLES / "tls-untrusted-ca").glob("*.log"))
TIMEOUT_MS = 60_000

expect.set_options(timeout=TIMEOUT_MS)


@contextmanager
def chromium():
    executables = filter(None, map(shutil.which, ["chromium", "chromium-browser", "google-chrome"]))
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=next(executables, None), args=["--disable-gpu"])


@contextmanager
def firefox():
    """Starts the system's Firefox with Mozilla's own driver. Playwright sends commands that the ESR does not have."""
    executables = filter(None, map(shutil.which, ["firefox-esr", "firefox"]))
    # The driver deletes its log file before it starts, so that must not be os.devnull.
    log = ROOT / "target/firefox.log"
    browser = Marionette(bin=next(executables), port=0, headless=True, gecko_log=str(log))
    try:
        browser.start_session({"strictFileInteractability": False})
        browser.timeout.implicit = TIMEOUT_MS / 1000
        yield browser
    finally:
        browser.quit(in_app=False)


class Tab:
    """A browser tab that records all requests of the page and its workers, and all errors, including CSP violations."""

    def __init__(self, browser, fragment="", address=PAGE.as_uri(), viewport=DESKTOP, **options):
        self.context = browser.new_context(viewport=viewport, **options)
        self.context.set_default_timeout(TIMEOUT_MS)
        self.address, self.requests, self.errors = address, [], []
        self.context.on("request", lambda request: self.requests.append(request.url))
        self.page = self.context.new_page()
        self.page.on("websocket", lambda socket: self.requests.append(socket.url))
        self.page.on("pageerror", lambda error: self.errors.append(error.stack))
        self.page.on("console", lambda message: message.type == "error" and self.errors.append(message.text))
        self.page.goto(address + fragment)

    def __call__(self, selector):
        return self.page.locator(selector)

    def drop(self, *paths):
        session = self.context.new_cdp_session(self.page)
        data = {"items": [], "files": [str(path) for path in paths], "dragOperationsMask": 1}
        for step in ["dragEnter", "dragOver", "drop"]:
            session.send("Input.dispatchDragEvent", {"type": step, "x": 200, "y": 300, "data": data})

    def paste(self, text):
        """Pastes text outside of any input field."""
        script = """text => {
            const clipboardData = new DataTransfer();
            clipboardData.setData("text/plain", text);
            document.body.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true }));
        }"""
        self.page.evaluate(script, text)

    def analyze(self, *paths):
        """Resets the page, drops the files on it and waits for the report."""
        if self("#anew").is_visible():
            self("#anew").dispatch_event("click")
        self.drop(*paths)
        self("#report h1, #trouble:not(:empty)").first.wait_for()
        assert self("#report h1").count(), self("#trouble").text_content()

    def download(self, extension, redact):
        self("#download summary").click()
        self("#redact").set_checked(redact)
        with self.page.expect_download() as download:
            self(f"[data-ending={extension}]").click()
        return Path(download.value.path()).read_bytes()

    def selected(self):
        """Returns the selected log line, after all panes have finished loading."""
        self("#viewer[open]:not(:has([aria-busy=true])) [aria-selected=true]").wait_for()
        return self("[aria-selected=true]")

    def wait_for_report(self):
        """Waits until the log viewer has closed and its history entry has been left, which happens asynchronously."""
        expect(self("#viewer")).to_be_hidden()
        expect(self.page).not_to_have_url(re.compile(r"[#&]log\b"))

    def go_back_to_report(self):
        self.page.go_back()
        self.wait_for_report()

    def press(self, *keys):
        for key in keys:
            self.page.keyboard.press(key)
