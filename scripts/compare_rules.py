#!/usr/bin/env python3
"""Compares the rules of two builds as the engine gets them, with all shared pieces filled in.

    scripts/compare_rules.py OLD NEW

Each is a galera-rca binary, or a folder of rule files that are written in full (as `rules show` prints them).
Prints each difference once, with the rules that have it; exit status 1 if there is any.
"""
import collections
import difflib
import json
import pathlib
import subprocess
import sys
import tomllib

# What `rules show` prints although the file does not say it.
DEFAULTS = {"maturity": "stable", "blame": "self", "confidence": 0.8, "node": "same", "when": "around", "count": 1,
            "nodes": 1, "absent": False, "names": False, "on": "this", "class": "read-only"}


def rules_of(path):
    if pathlib.Path(path).is_dir():
        texts = [file.read_text() for file in pathlib.Path(path).rglob("*.toml")]
    else:
        def ask(*words):
            return subprocess.run([path, "rules", *words], check=True, capture_output=True, text=True).stdout
        texts = [ask("show", line.split()[0]) for line in ask("list").splitlines()]
    return {rule["id"]: plain(rule) for rule in map(tomllib.loads, texts)}


def plain(value):
    if isinstance(value, list):
        return [plain(one) for one in value]
    if isinstance(value, dict):
        pairs = ((key, plain(one)) for key, one in value.items())
        return {key: one for key, one in pairs if one not in ("", [], {}, DEFAULTS.get(key))}
    return value


def lines(value, path=""):
    """One line for each value, in the order of lists."""
    if isinstance(value, dict):
        return [line for key in sorted(value) for line in lines(value[key], f"{path}.{key}".lstrip("."))]
    if isinstance(value, list):
        return [line for one in value for line in lines(one, path)]
    return [f"{path} = {json.dumps(value, ensure_ascii=False)}"]


def refused(rule, rules):
    """The lines that a rule must not match, whether it quotes them or names the rule that has them."""
    others = [one for name in rule.get("unlike", []) for one in rules[name].get("example", [])]
    return {one["log"].strip() for one in rule.get("counter_example", []) + others}


def differences(name, old, new):
    if name not in old or name not in new:
        yield "+ the rule" if name in new else "- the rule"
        return
    for log in sorted(refused(old[name], old) - refused(new[name], new)):
        yield f"- counter_example = {json.dumps(log)}"
    # The order of consequences means nothing.
    was, now = ({json.dumps(one, sort_keys=True) for one in side[name].get("explains", [])} for side in (old, new))
    for one in sorted(was ^ now):
        yield f"{'+' if one in now else '-'} explains = {one}"
    was, now = (lines(side[name] | {"counter_example": [], "unlike": [], "explains": []}) for side in (old, new))
    for what, a, b, c, d in difflib.SequenceMatcher(None, was, now, autojunk=False).get_opcodes():
        if what != "equal":
            yield "\n".join([f"- {line}" for line in was[a:b]] + [f"+ {line}" for line in now[c:d]])


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    old, new = map(rules_of, sys.argv[1:])
    found = collections.defaultdict(list)
    for name in sorted(old.keys() | new.keys()):
        for difference in differences(name, old, new):
            found[difference].append(name)
    for difference, names in sorted(found.items()):
        print(f"{difference}\n  in {', '.join(names)}")
    changed = {name for names in found.values() for name in names}
    print(f"{len(old)} rules before, {len(new)} now; {len(changed)} differ, in {len(found)} ways")
    sys.exit(bool(found))


if __name__ == "__main__":
    main()
