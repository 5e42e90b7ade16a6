#!/usr/bin/env python3
"""Checks the links, HTML (with HTML Tidy) and file sizes of a generated site. External links are not fetched.

Usage: scripts/check_site.py DIR
"""

import re
import subprocess
import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import urlsplit

ANALYZER_PAGE = "galera-rca.html"
MAX_FILE_BYTES = 200_000
# The size at the last release. Steady growth is only reported, but a jump suggests a mistake.
RELEASED_SITE_BYTES, MAX_GROWTH = 19_000_000, 1.2


class Page(HTMLParser):
    """The links and anchors of a file of any kind."""

    def __init__(self, file):
        super().__init__()
        self.links, self.ids = set(), set()
        text = file.read_text(encoding="utf-8")
        if file.suffix == ".html":
            self.feed(text)
        elif file.suffix in (".md", ".txt"):
            self.links.update(re.findall(r"(?<!\\)\]\(([^)]*)\)", re.sub(r"(?ms)^(```+)$.*?^\1$", "", text)))

    def handle_starttag(self, _, attributes):
        self.links.update(value for name, value in attributes if name in ("href", "src", "action"))
        self.ids.update(value for name, value in attributes if name == "id")


def link_errors(root, files):
    """Yields an error for each link to a missing file or anchor, and each file unreachable from index.html."""
    pages = {file: Page(file) for file in files}
    base = re.search(r'rel="canonical" href="(.*?)index.html"', (root / "index.html").read_text(encoding="utf-8"))
    reached = {root / "index.html", root / "sitemap.xml"}
    pending = [root / "index.html"]
    while pending:
        file = pending.pop()
        for link in pages[file].links:
            url = urlsplit(link.replace(base[1], f"{root}/") if base else link)
            if url.scheme in ("https", "data"):
                continue
            target = (file.parent / url.path).resolve() if url.path else file
            # The analyzer page interprets its fragment in JavaScript, so the fragment is not an anchor.
            if target not in pages or (url.fragment and target.name != ANALYZER_PAGE and url.fragment not in pages[target].ids):
                yield f"{file}: broken link {link}"
            elif target not in reached:
                reached.add(target)
                pending.append(target)
    yield from (f"{file}: not reachable from index.html" for file in files if file not in reached)


def html_errors(files):
    """Yields the errors of HTML Tidy. The analyzer page is built by its script, so browser tests cover it instead."""
    pages = [file for file in files if file.suffix == ".html" and file.name != ANALYZER_PAGE]
    tidy = subprocess.run(["tidy", "-quiet", "-errors", "--gnu-emacs", "yes", *pages], capture_output=True, text=True)
    yield from tidy.stderr.splitlines() or ["tidy failed"] * bool(tidy.returncode)


def size_errors(files):
    size = {file: file.stat().st_size for file in files}
    print(f"{len(files)} files, {sum(size.values())} bytes")
    for file in files:
        # scripts/page checks the size of the analyzer.
        if size[file] > MAX_FILE_BYTES and file.name != ANALYZER_PAGE:
            yield f"{file}: more than {MAX_FILE_BYTES} bytes"
    if sum(size.values()) > RELEASED_SITE_BYTES * MAX_GROWTH:
        yield f"the site has grown by more than a fifth since the last release, from about {RELEASED_SITE_BYTES} bytes"


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    directory = Path(sys.argv[1]).resolve()
    site_files = sorted(file for file in directory.rglob("*") if file.is_file())
    sys.exit("\n".join([*size_errors(site_files), *link_errors(directory, site_files), *html_errors(site_files)]) or 0)
