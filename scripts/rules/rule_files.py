"""Reads the log rules in rules/ for the maintainer scripts, with their shared fragments expanded."""
import pathlib
import tomllib

ROOT = pathlib.Path(__file__).resolve().parents[2]
FRAGMENT_FILES = {"match": "expressions", "example": "examples", "source": "sources"}


def expand(table, fragments):
    """Returns the table with the keys of the fragments that it uses."""
    table = dict(table)
    while "use" in table:
        for key, value in fragments[table.pop("use")].items():
            table[key] = value | table[key] if key in table and isinstance(value, dict) else table.get(key, value)
    return table


def read_rules():
    """Returns the rules by id. `path` is added to each, and its matches, examples and sources are expanded."""
    shared = {path.stem: tomllib.loads(path.read_text()) for path in (ROOT / "rules/shared").glob("*.toml")}
    rules = {}
    for path in sorted((ROOT / "rules").glob("*/*.toml")):
        if path.parent.name not in ("shared", "tables", "releases"):
            rule = expand(tomllib.loads(path.read_text()), shared["families"]) | {"path": path}
            for row in shared["internal_errors"].get(rule.get("internal_errors"), []):
                if row["severity"] == rule["severity"]:
                    rule.setdefault("match", []).append(row)
                    rule.setdefault("example", []).extend([row["example"]] if "example" in row else [])
            for key, stem in FRAGMENT_FILES.items():
                rule[key] = [expand(table, shared[stem]) for table in rule.get(key, [])]
            rules[path.stem] = rule
    return rules


def has_origin(rule, *kinds):
    """Returns whether an example of the rule has one of these kinds of origin."""
    return any(kind in example.get("origin", {}) for example in rule["example"] for kind in kinds)
