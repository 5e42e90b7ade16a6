"""bench.py LOG…: the page from the drop to the painted report, against GALERA_RCA (an optimised build) with one thread."""

import statistics
import subprocess
import sys
import time
from pathlib import Path

from driver import PROGRAM, Tab, chromium

LOGS = [Path(path).resolve() for path in sys.argv[1:]]
PAIRS = 7

# By the page's own clock: the driver looks for a report only twice a second.
WATCH = """() => void (window.took = new Promise((resolve) => {
    let began;
    addEventListener("drop", () => began = performance.now(), true);
    const painted = () => requestAnimationFrame(() => setTimeout(() => resolve((performance.now() - began) / 1000)));
    new MutationObserver(painted).observe(byId("report"), { childList: true });
}))"""


def program():
    began = time.monotonic()
    subprocess.run([PROGRAM, "--threads", "1", "--format", "json", *LOGS], stdout=subprocess.DEVNULL)
    return time.monotonic() - began


def pair(browser):
    tab = Tab(browser)
    tab.page.evaluate("compiled.then(() => new Promise((rested) => setTimeout(rested, 1500)))")
    tab.page.evaluate(WATCH)
    own = program()
    tab.drop(*LOGS)
    page = tab.page.evaluate("took")
    memory = tab.page.workers[-1].evaluate("wasi.memory.buffer.byteLength") / 1e6
    tab.context.close()
    return own, page, page / own, memory


with chromium() as browser:
    seen = zip(*(pair(browser) for _ in range(PAIRS)))
    for what, values in zip(["program, s", "page, s", "ratio (aim 4)", "memory of the engine, MB"], seen):
        low, middle, high = statistics.quantiles(values, method="inclusive")
        print(f"{what}: {middle:.2f} ({low:.2f}–{high:.2f})")
