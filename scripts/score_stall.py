#!/usr/bin/env python3
"""Scores `galera-rca stall` on snapshots of real clusters with one known fault each.

A case is a folder with case.json (scope, guilty_node, guilty_connection, accept) and a folder for each node.
Exit status 1: more than one fault missed, an alarm on a healthy case, or a wrong node from a single one.
"""

import argparse
import collections
import json
import pathlib
import subprocess
import sys


def answer(options, folders):
    """The verdict, and the headline where there is one."""
    files = [file for folder in folders for file in sorted(folder.glob(options.only))] if options.only else folders
    ran = subprocess.run([options.bin, options.command, "--format=json", *files], capture_output=True, check=False)
    document = json.loads(ran.stdout)
    return document["verdict"], next((one for one in document["diagnoses"] if one["severity"] != "info"), None)


def is_cause(case, first):
    words = f"{first['title']} {first['cause']}".lower()
    is_node = not case["guilty_node"] or (first["node_known"] and first["node"] == case["guilty_node"])
    return is_node and any(phrase in words for phrase in case["accept"])


def is_connection(wanted, told):
    start = (wanted.get("query") or "").split("...")[0].strip()
    return (told.get("id"), told.get("user")) == (wanted["id"], wanted["user"]) and (told.get("statement") or "").startswith(start)


def scores(options, folder):
    """What is counted, from where, whether it is right, and the headline."""
    case = json.loads((folder / "case.json").read_text())
    nodes = sorted(node for node in folder.iterdir() if node.is_dir())
    verdict, first = answer(options, nodes)
    if case["scope"] == "none":
        yield "quiet", "all", verdict == "healthy", first
    else:
        yield "cause and node", "all", bool(first) and is_cause(case, first), first
    if case.get("guilty_connection"):
        yield "connection", "all", is_connection(case["guilty_connection"], (first or {}).get("connection", {})), first
    for node in nodes:
        verdict, first = answer(options, [node])
        if case["scope"] == "none":
            yield "quiet", node.name, verdict == "healthy", first
            continue
        is_named = bool(first) and first["node_known"]
        yield "alone: no wrong node", node.name, not is_named or is_cause({**case, "accept": [""]}, first), first
        if node.name == case["guilty_node"]:
            yield "alone: names itself", node.name, is_named and is_cause(case, first), first
        if case["scope"] == "cluster":
            yield "alone: not healthy", node.name, verdict != "healthy", first


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("corpus", type=pathlib.Path)
    parser.add_argument("--bin", default="galera-rca")
    parser.add_argument("--command", default="stall", choices=["stall", "check", "analyze"])
    parser.add_argument("--only", metavar="GLOB", help="give only these files of each node")
    parser.add_argument("-v", "--verbose", action="store_true")
    options = parser.parse_args()
    counted, missed = collections.Counter(), collections.Counter()
    for case in sorted(options.corpus.glob("*/case.json")):
        for what, view, is_right, first in scores(options, case.parent):
            counted[what] += 1
            missed[what] += not is_right
            if options.verbose or not is_right:
                print("ok  " if is_right else "MISS", case.parent.name, view, f"[{what}]", first["title"] if first else "-")
    print("; ".join(f"{what} {count - missed[what]}/{count}" for what, count in counted.items()))
    return int(not counted or missed["cause and node"] > 1 or missed["quiet"] + missed["alone: no wrong node"] > 0)


if __name__ == "__main__":
    sys.exit(main())
