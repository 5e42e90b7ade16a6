#!/usr/bin/env python3
"""Compares the rules of two builds after all shared definitions have been expanded.

    scripts/rules/compare_rules.py OLD NEW

OLD and NEW are each a galera-rca binary, or a directory of expanded rule files (as `rules show` prints them). Prints
each difference once, with the rules it affects. Exits with 1 if there are differences.
"""
import collections
import difflib
import json
import pathlib
import subprocess
import sys
import tomllib

# Default values, which `rules show` prints even if the rule file omits them.
DEFAULTS = {"blame": "self", "confidence": 0.8, "node": "same", "when": "around", "count": 1,
            "nodes": 1, "absent": False, "names": False, "on": "this", "class": "read-only"}


def load_rules(path):
    if pathlib.Path(path).is_dir():
        texts = [file.read_text() for file in pathlib.Path(path).rglob("*.toml")]
    else:
        def run_rules_command(*arguments):
            return subprocess.run([path, "rules", *arguments], check=True, capture_output=True, text=True).stdout
        texts = [run_rules_command("show", line.split()[0]) for line in run_rules_command("list").splitlines()]
    return {rule["id"]: without_defaults(rule) for rule in map(tomllib.loads, texts)}


def without_defaults(value):
    if isinstance(value, list):
        return [without_defaults(item) for item in value]
    if isinstance(value, dict):
        pairs = ((key, without_defaults(item)) for key, item in value.items())
        return {key: item for key, item in pairs if item not in ("", [], {}, DEFAULTS.get(key))}
    return value


def flatten(value, path=""):
    """Returns one `path = value` line for each scalar, preserving the order of lists."""
    if isinstance(value, dict):
        return [line for key in sorted(value) for line in flatten(value[key], f"{path}.{key}".lstrip("."))]
    if isinstance(value, list):
        return [line for item in value for line in flatten(item, path)]
    return [f"{path} = {json.dumps(value, ensure_ascii=False)}"]


def counter_examples(rule, rules):
    """Returns the lines that a rule must not match: its counterexamples, and the examples of its `unlike` rules."""
    others = [example for name in rule.get("unlike", []) for example in rules[name].get("example", [])]
    return {example["log"].strip() for example in rule.get("counter_example", []) + others}


def differences(name, old, new):
    if name not in old or name not in new:
        yield "+ the rule" if name in new else "- the rule"
        return
    for log in sorted(counter_examples(old[name], old) - counter_examples(new[name], new)):
        yield f"- counter_example = {json.dumps(log)}"
    # The order of consequences is irrelevant.
    before, after = ({json.dumps(consequence, sort_keys=True) for consequence in side[name].get("explains", [])} for side in (old, new))
    for consequence in sorted(before ^ after):
        yield f"{'+' if consequence in after else '-'} explains = {consequence}"
    before, after = (flatten(side[name] | {"counter_example": [], "unlike": [], "explains": []}) for side in (old, new))
    for operation, old_start, old_end, new_start, new_end in difflib.SequenceMatcher(None, before, after, autojunk=False).get_opcodes():
        if operation != "equal":
            yield "\n".join([f"- {line}" for line in before[old_start:old_end]] + [f"+ {line}" for line in after[new_start:new_end]])


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    old, new = map(load_rules, sys.argv[1:])
    rules_by_difference = collections.defaultdict(list)
    for name in sorted(old.keys() | new.keys()):
        for difference in differences(name, old, new):
            rules_by_difference[difference].append(name)
    for difference, names in sorted(rules_by_difference.items()):
        print(f"{difference}\n  in {', '.join(names)}")
    changed = {name for names in rules_by_difference.values() for name in names}
    print(f"{len(old)} rules before, {len(new)} now; {len(changed)} differ, in {len(rules_by_difference)} ways")
    sys.exit(bool(rules_by_difference))


if __name__ == "__main__":
    main()
