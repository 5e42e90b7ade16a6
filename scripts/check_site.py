#!/usr/bin/env python3
"""Checks what `galera-rca site DIR` has written: links, HTML (by HTML Tidy) and sizes. Other sites are not asked."""

import re
import subprocess
import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import urlsplit

JUDGE = "galera-rca.html"
# Bytes.
MOST_OF_JUDGE, MOST_OF_FILE, MOST_OF_SITE = 3_000_000, 200_000, 16_000_000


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


def links(root, files):
    """Each leads to a file and an anchor, and each file is reached from the first page."""
    pages = {file: Page(file) for file in files}
    base = re.search(r'rel="canonical" href="(.*?)index.html"', (root / "index.html").read_text(encoding="utf-8"))
    reached = {root / "index.html", root / "sitemap.xml"}
    waiting = [root / "index.html"]
    while waiting:
        file = waiting.pop()
        for link in pages[file].links:
            url = urlsplit(link.replace(base[1], f"{root}/") if base else link)
            if url.scheme in ("https", "data"):
                continue
            target = (file.parent / url.path).resolve() if url.path else file
            # The judging page reads its fragment itself.
            if target not in pages or (url.fragment and target.name != JUDGE and url.fragment not in pages[target].ids):
                yield f"{file}: {link} leads nowhere"
            elif target not in reached:
                reached.add(target)
                waiting.append(target)
    yield from (f"{file}: no link leads here" for file in files if file not in reached)


def html(files):
    """The judging page is filled by its script, and is tested in a browser."""
    pages = [file for file in files if file.suffix == ".html" and file.name != JUDGE]
    tidy = subprocess.run(["tidy", "-quiet", "-errors", "--gnu-emacs", "yes", *pages], capture_output=True, text=True)
    yield from tidy.stderr.splitlines() or ["tidy has failed"] * bool(tidy.returncode)


def sizes(files):
    size = {file: file.stat().st_size for file in files}
    print(f"{len(files)} files, {sum(size.values())} bytes")
    for file in files:
        if size[file] > (most := MOST_OF_JUDGE if file.name == JUDGE else MOST_OF_FILE):
            yield f"{file}: more than {most} bytes"
    if sum(size.values()) > MOST_OF_SITE:
        yield f"the site has more than {MOST_OF_SITE} bytes"


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    folder = Path(sys.argv[1]).resolve()
    found = sorted(file for file in folder.rglob("*") if file.is_file())
    sys.exit("\n".join([*sizes(found), *links(folder, found), *html(found)]) or 0)
