#!/usr/bin/env python3
"""What `open` takes to its first screen beside `analyze`, and for a jump through the whole log. Needs Linux and tmux.

    scripts/bench_open.py PROGRAM LOG…
"""

import os
import re
import subprocess
import sys
import time
from pathlib import Path

JUMPS = 20


def tmux(*words):
    return subprocess.check_output(["tmux", "-L", f"bench-{os.getpid()}", "-f", "/dev/null", *words], text=True)


def wait_for(text, pause):
    end = time.monotonic() + 120
    while text not in tmux("capture-pane", "-p"):
        if time.monotonic() > end:
            sys.exit(f"the screen never showed '{text}'; give one log for each server")
        time.sleep(pause)


def processor_seconds(process):
    return sum(map(int, (process / "stat").read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK")


def tell(what, began, seconds, kilobytes):
    print(f"{what:8} {time.monotonic() - began:7.2f} s  {seconds:7.2f} s of processor  {kilobytes / 1024:5.1f} MiB")


def main(program, *logs):
    began = time.monotonic()
    usage = os.wait4(subprocess.Popen([program, *logs], stdout=subprocess.DEVNULL).pid, 0)[2]
    tell("analyze", began, usage.ru_utime + usage.ru_stime, usage.ru_maxrss)
    began = time.monotonic()
    process = Path("/proc", tmux("new-session", "-dP", "-F", "#{pane_pid}", program, "open", *logs).strip())
    try:
        wait_for("Diagnoses", 0.1)
        opened = processor_seconds(process)
        tell("open", began, opened, int(re.search(r"VmHWM:\s*(\d+)", (process / "status").read_text())[1]))
        for key, shows in [("F", "following"), ("g", ":1 ")] * (JUMPS // 2):
            tmux("send-keys", key)
            wait_for(shows, 0.01)
        print(f"a jump   {(processor_seconds(process) - opened) / JUMPS * 1000:.1f} ms of processor")
    finally:
        tmux("kill-server")


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) > 2 else sys.exit(__doc__)
