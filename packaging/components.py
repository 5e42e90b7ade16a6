#!/usr/bin/env python3
"""Prints what the shipped program is made of, as a CycloneDX document or with the licence texts.

    packaging/components.py sbom|notices TARGET

Beside the crates, that is Rust's standard library and on Linux the C library, which tools for Cargo don't see.
"""

import json
import re
import subprocess
import sys
import tomllib
import uuid
from collections import defaultdict
from pathlib import Path

NOTICE = re.compile(r"licen[cs]e|copying|copyright|notice", re.IGNORECASE)
# Debian's packages of what is linked statically.
LINKED = {"libc6": "LGPL-2.1-or-later", "libgcc-s1": "GPL-3.0-or-later WITH GCC-exception-3.1"}


def output(*words: str) -> str:
    return subprocess.check_output(words, encoding="utf-8")


def component(kind: str, name: str, version: str, licence: str) -> dict:
    purl = f"pkg:{kind}/{name}@{version.replace('+', '%2B')}"
    licences = [{"expression": " OR ".join(part.strip() for part in licence.split("/"))}]
    return {"type": "library", "bom-ref": purl, "purl": purl, "name": name, "version": version, "licenses": licences}


def crates(target: str):
    """Each use of a crate in the program, depth first: its depth, its component, and the files with its licences."""
    metadata = json.loads(output("cargo", "metadata", "--locked", "--format-version=1", "--filter-platform", target))
    known = {(one["name"], one["version"]): one for one in metadata["packages"]}
    locked = tomllib.loads(Path("Cargo.lock").read_text())["package"]
    sums = {(one["name"], one["version"]): one.get("checksum") for one in locked}
    tree = output("cargo", "tree", "--locked", "--edges=normal,no-proc-macro", "--prefix=depth", "--target", target)
    for depth, name, version in re.findall(r"^(\d+)(\S+) v(\S+)", tree, re.MULTILINE):
        made, files = component("cargo", name, version, known[name, version]["license"]), []
        if checksum := sums[name, version]:
            made["hashes"] = [{"alg": "SHA-256", "content": checksum}]
            inside = Path(known[name, version]["manifest_path"]).parent.rglob("*")
            files = sorted(file for file in inside if NOTICE.match(file.name) and file.is_file() and file.suffix != ".rs")
        yield int(depth), made, files


def system(target: str):
    """The same of what the compiler adds."""
    yield 1, component("generic", "rust-std", output("rustc", "-V").split()[1], "MIT OR Apache-2.0"), []
    for package, licence in LINKED.items() if "linux" in target else []:
        name, version = output("dpkg-query", "-Wf", "${source:Package} ${source:Version} ", package).split()[:2]
        files = [Path("/usr/share/doc/libc6/copyright"), Path("/usr/share/common-licenses/LGPL-2.1")]
        yield 1, component("deb/debian", name, version, licence), files if package == "libc6" else []


def sbom(uses: list) -> str:
    above, needs = [], {made["purl"]: set() for _, made, _ in uses}
    for depth, made, _ in uses:
        above[depth:] = [made["purl"]]
        if depth:
            needs[above[depth - 1]].add(made["purl"])
    program, *parts = {made["purl"]: made for _, made, _ in uses}.values()
    document = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "serialNumber": uuid.uuid5(uuid.NAMESPACE_URL, " ".join(needs)).urn,
        "version": 1,
        "metadata": {"component": program | {"type": "application"}},
        "components": parts,
        "dependencies": [{"ref": ref, "dependsOn": sorted(others)} for ref, others in needs.items()],
    }
    return json.dumps(document, indent=1)


def notices(uses: list) -> str:
    listed, owners = set(), defaultdict(set)
    for _, made, files in uses[1:]:
        listed.add(f"{made['name']} {made['version']}: {made['licenses'][0]['expression']}")
        for file in files:
            owners[file.read_text("utf-8", "replace").strip()].add(made["name"])
    texts = (f"\n==== {', '.join(sorted(names))}\n\n{text}" for text, names in owners.items())
    return "\n".join(["galera-rca contains:\n", *sorted(listed), *texts])


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["sbom" | "notices" as form, target]:
            print((sbom if form == "sbom" else notices)([*crates(target), *system(target)]))
        case _:
            sys.exit(__doc__)
