#!/usr/bin/env python3
"""Do two builds tell the same, to the byte? For changes that are meant to change nothing but time and memory.

  scripts/compare_documents.py OLD NEW                    each folder of samples
  scripts/compare_documents.py OLD NEW corpus/*/ big.log  these inputs, each by itself
  scripts/compare_documents.py OLD NEW --command timeline

Standard output, standard error and exit status are compared. Ends with 1 where anything differs, and shows the first
lines that do.
"""
import argparse
import difflib
import itertools
import pathlib
import shlex
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parent.parent


def told(tool, words):
    done = subprocess.run([tool, *words], stdin=subprocess.DEVNULL, capture_output=True, check=False)
    return [*done.stdout.splitlines(True), *done.stderr.splitlines(True), b"exit status %d\n" % done.returncode]


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--command", default="analyze --format json", help="default: %(default)s")
    arguments.add_argument("old")
    arguments.add_argument("new")
    arguments.add_argument("inputs", nargs="*", type=pathlib.Path)
    options = arguments.parse_intermixed_args()
    inputs = options.inputs or sorted({log.parent for log in ROOT.glob("samples/**/*.log")})
    missing = [tool for tool in (options.old, options.new) if not shutil.which(tool)]
    for path in missing + [path for path in inputs if not path.exists()]:
        arguments.error(f"{path} is not there")
    differing = 0
    for path in inputs:
        old, new = (told(tool, [*shlex.split(options.command), path]) for tool in (options.old, options.new))
        if old != new:
            differing += 1
            print(path)
            for line in itertools.islice(difflib.diff_bytes(difflib.unified_diff, old, new, n=0), 2, 10):
                print("   ", line.decode(errors="replace").rstrip()[:200])
    print(f"{differing} of {len(inputs)} inputs differ")
    return int(differing > 0)


if __name__ == "__main__":
    raise SystemExit(main())
