"""bench.py LOG…: the page from the drop to the report, against GALERA_RCA (a release build) with one thread."""

import os
import subprocess
import sys
import time
from pathlib import Path

from driver import PROGRAM, Tab, chromium

LOGS = [Path(path).resolve() for path in sys.argv[1:]]


def measured(work, processor):
    began, used = time.monotonic(), processor()
    work()
    return f"{time.monotonic() - began:.2f} s, processor {processor() - used:.2f} s"


def program():
    subprocess.run([PROGRAM, "--threads", "1", "--format", "json", *LOGS], capture_output=True)


def processes(browser):
    return browser.new_browser_cdp_session().send("SystemInfo.getProcessInfo")["processInfo"]


def workers_seconds(browser):
    """The time of the worker's thread, which other load on the machine changes little."""
    threads = [thread for one in processes(browser) for thread in Path(f"/proc/{one['id']}/task").glob("*/stat")]
    fields = [text.rsplit(")")[-1].split() for text in map(Path.read_text, threads) if "DedicatedWorker" in text]
    return sum(int(one[11]) + int(one[12]) for one in fields) / os.sysconf("SC_CLK_TCK")


with chromium() as browser:
    for _ in range(2):
        print("program:", measured(program, lambda: sum(os.times()[2:4])))
        tab = Tab(browser)
        tab.page.evaluate("compiled.then(() => null)")
        took = measured(lambda: tab.judge(*LOGS), lambda: sum(one["cpuTime"] for one in processes(browser)))
        memory = tab.page.workers[-1].evaluate("wasi.memory.buffer.byteLength") / 1e6
        print(f"page:    {took}, of that the worker {workers_seconds(browser):.2f} s; memory of the engine {memory:.0f} MB")
        tab.context.close()
