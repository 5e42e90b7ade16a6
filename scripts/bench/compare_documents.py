#!/usr/bin/env python3
"""Checks that two builds produce byte-identical output. Use it for changes that should affect only performance.

  scripts/bench/compare_documents.py OLD NEW                    each sample directory
  scripts/bench/compare_documents.py OLD NEW corpus/*/ big.log  these inputs, one at a time
  scripts/bench/compare_documents.py OLD NEW --command timeline

Compares standard output, standard error and the exit status. If anything differs, prints the first differing lines and
exits with 1.
"""
import argparse
import difflib
import itertools
import pathlib
import shlex
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]


def capture_output_lines(binary, arguments):
    result = subprocess.run([binary, *arguments], stdin=subprocess.DEVNULL, capture_output=True, check=False)
    return [*result.stdout.splitlines(True), *result.stderr.splitlines(True), b"exit status %d\n" % result.returncode]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--command", default="analyze --format json", help="default: %(default)s")
    parser.add_argument("old")
    parser.add_argument("new")
    parser.add_argument("inputs", nargs="*", type=pathlib.Path)
    options = parser.parse_intermixed_args()
    inputs = options.inputs or sorted({log.parent for log in ROOT.glob("samples/**/*.log")})
    missing = [binary for binary in (options.old, options.new) if not shutil.which(binary)]
    for path in missing + [path for path in inputs if not path.exists()]:
        parser.error(f"{path} does not exist")
    differing = 0
    for path in inputs:
        old, new = (capture_output_lines(binary, [*shlex.split(options.command), path]) for binary in (options.old, options.new))
        if old != new:
            differing += 1
            print(path)
            for line in itertools.islice(difflib.diff_bytes(difflib.unified_diff, old, new, n=0), 2, 10):
                print("   ", line.decode(errors="replace").rstrip()[:200])
    print(f"{differing} of {len(inputs)} inputs differ")
    return int(differing > 0)


if __name__ == "__main__":
    raise SystemExit(main())
