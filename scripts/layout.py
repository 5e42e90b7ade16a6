#!/usr/bin/env python3
"""Renews scripts/layout.ld from the functions that optimised builds run. Needs valgrind.

    scripts/layout.py PROGRAM…    a build of the profile release and one of shipped, both with their symbols
"""
import itertools
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parent.parent
HEAD = """\
/* Made by scripts/layout.py. The functions of an analysis stand together, those of each start first: the kernel maps
 * 64 KiB or more around each page that is touched. A name that is stale costs memory and nothing else. */
SECTIONS { .text.analysis : {
*(.text.unlikely.*)
"""
# What no analysis of logs runs stands apart, also in a build whose inlining is not that of the list.
ASIDE = """rmcp hyper http tokio futures jiff ureq rustls webpki 4ring asn1_rs der_parser x509 data_encoding toml winnow
schemars saphyr ratatui crossterm crossbeam 6notify linemux indicatif comfy_table clap_complete clap_mangen
galera_rca6report galera_rca7machine galera_rca4node rules4lint 6engine5check 6engine5stall 6engine5trial
6engine6verify 6engine6follow 6engine9bootstrap 3cli3mcp 3cli4open 3cli6follow 3cli5stall
de..content 2de7content deserialize_any aho_corasick mpmc ring_core_ gimli rawzip base64 6tables fmt..Debug"""
TAIL = "} .text.aside : { *(\n" + "".join(f".text.*{name}*\n" for name in ASIDE.split()) + ") } } INSERT BEFORE .text;\n"


def functions(programs, runs, folder):
    """The symbols of Rust that these command lines run, without their hashes."""
    found = set()
    for program, words in itertools.product(programs, runs):
        tool = ["valgrind", "--tool=callgrind", "--demangle=no", f"--callgrind-out-file={folder}/calls"]
        subprocess.run([*tool, program, *words], capture_output=True, check=False)
        calls = (folder / "calls").read_text()
        found.update(re.findall(r"fn=\(\d+\) (_ZN\S+17h)[0-9a-f]{16}E", calls))
        found.update(re.sub(r"Cs\w+?_", "Cs*_", name) for name in re.findall(r"fn=\(\d+\) (_R\w+)", calls))
    return found


def main():
    programs = sys.argv[1:] or sys.exit(__doc__)
    logs = sorted(ROOT.glob("samples/*/node?.log"))
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        lines = (ROOT / "samples/tls-untrusted-ca/node3.log").read_bytes().splitlines(True)
        (folder / "few.log").write_bytes(b"".join([line for line in lines if b"[ERROR]" in line][:3]))
        first = functions(programs, [[folder / "few.log"], ["--format=json", folder / "few.log"]], folder)
        later = functions(programs, [logs[:3], ["--format=json", *logs]], folder) - first
    groups = ("*(\n" + "".join(f".text.{name}*\n" for name in sorted(names)) + ")\n" for names in (first, later))
    (ROOT / "scripts/layout.ld").write_text(HEAD + "".join(groups) + TAIL)


if __name__ == "__main__":
    main()
