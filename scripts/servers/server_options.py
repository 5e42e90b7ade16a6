#!/usr/bin/env python3
"""Generates the table of server options from the MariaDB servers of Debian. Requires root, gdb and an x86-64 host.

    scripts/servers/server_options.py > crates/node/src/configuration/server_options.tsv

`mariadbd --help` omits hidden and removed options and does not show how a value is parsed. This script therefore stops
each server in `handle_options` (mysys/my_getopt.c) and reads the option arrays that the server passes to its parser.
Collations, locales, storage engines and the variables that are not options come from a running server.

To add a release series, add its Debian suite to SUITES in server_sandbox.py. The format of the table is described in
crates/node/src/configuration/table.rs.
"""
import collections
import json
import pathlib
import struct
import subprocess
import sys

# The values of `var_type` and `arg_type` in include/my_getopt.h.
TYPES = {1: "none", 2: "bool", 3: "int", 4: "uint", 5: "int", 6: "uint", 7: "int", 8: "uint", 9: "text", 10: "text",
         11: "disabled", 12: "enum", 13: "set", 14: "double", 15: "flags", 16: "bool"}
ARGUMENTS = ["none", "optional", "required"]
GET_AUTO, GET_TYPE_MASK = 64, 63
# `struct my_option` up to `arg_type`: name, id, comment, value, u_max_value, typelib, var_type and arg_type.
OPTION_FIELDS = struct.Struct("QiQQQQQi")

QUERIES = {
    "collations": "SELECT {collation}, CHARACTER_SET_NAME FROM information_schema.COLLATION_CHARACTER_SET_APPLICABILITY",
    "default-character-set": "SELECT @@global.character_set_server",
    "locales": "SELECT NAME FROM information_schema.LOCALES",
    "engines": "SELECT ENGINE FROM information_schema.ENGINES",
    "sql-variables": "SELECT VARIABLE_NAME FROM information_schema.SYSTEM_VARIABLES",
    "status": "SELECT VARIABLE_NAME FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME LIKE 'wsrep%'",
}
GALERA_NODE = """[mysqld]
binlog_format = ROW
wsrep_on = ON
wsrep_provider = /usr/lib/galera/libgalera_smm.so
wsrep_cluster_address = gcomm://
wsrep_node_address = 10.0.0.1
plugin_load_add = locales
"""


def print_option_arrays():
    """Runs inside gdb, and prints the option array of each call of `handle_options` as a line of JSON."""
    import gdb

    def read(address, size):
        return bytes(gdb.selected_inferior().read_memory(address, size))

    def pointer(address):
        return struct.unpack("Q", read(address, 8))[0]

    def string(address):
        return gdb.Value(address).cast(gdb.lookup_type("char").pointer()).string("latin-1")

    for command in "set auto-solib-add off", "catch exec", "run", "break *handle_options", "continue":
        gdb.execute(command, to_string=True)
    option_size = None
    while gdb.selected_inferior().pid:
        address, options = int(gdb.parse_and_eval("$rdx")), []
        # Newer series have one more field. The size is right if the second option has a plausible `var_type`.
        option_size = option_size or (104 if 0 < pointer(address + 104 + 48) < 256 else 112)
        while pointer(address):
            name, _, comment, value, maximum, typelib, var_type, argument = OPTION_FIELDS.unpack(read(address, OPTION_FIELDS.size))
            kind = TYPES[var_type & GET_TYPE_MASK]
            choices = []
            if kind in ("enum", "set", "flags"):
                choices = [string(pointer(pointer(typelib + 16) + 8 * index)) for index in range(pointer(typelib) & 0xFFFFFFFF)]
            description = string(comment) if comment else ""
            flags = "a" * bool(var_type & GET_AUTO) + "m" * bool(maximum) + "u" * (not value)
            flags += "i" * description.startswith(("Unused", "Deprecated parameter with no effect"))
            options.append([string(name).lower().replace("-", "_"), kind, ARGUMENTS[argument], flags, ",".join(choices)])
            address += option_size
        print("OPTIONS", json.dumps(options))
        gdb.execute("continue", to_string=True)


def option_arrays(root, libraries):
    """Returns the option arrays of a server that loads the plugin `libraries`, in the order in which it uses them."""
    # The server looks at its list of removed options only if an unknown option is left.
    server = ["chroot", root, "/usr/sbin/mariadbd", "--no-defaults", f"--plugin-load={';'.join(libraries)}",
              "--plugin-maturity=unknown", "--loose-no-such-option", "--help", "--verbose"]
    gdb = ["gdb", "-q", "-batch", "-x", __file__, "--args", *server]
    output = subprocess.run(gdb, capture_output=True, text=True, errors="replace")
    arrays = [json.loads(line.split("OPTIONS ", 1)[1]) for line in output.stdout.splitlines() if "OPTIONS [" in line]
    if len(arrays) < 4:
        raise SystemExit(f"gdb could not read the options of {root}:\n{output.stderr}")
    return arrays


def print_server_facts(suite):
    """Starts a Galera node and prints its version, the libraries of its plugins and the results of QUERIES as JSON."""
    server_sandbox.enter(suite)
    # The server ends with this process, which is the first one of its PID namespace.
    result, log = server_sandbox.wait_for_start(server_sandbox.launch(GALERA_NODE))
    if result != "cluster":
        raise SystemExit(log)

    def query(sql):
        client = ["mariadb", "--no-defaults", "--skip-ssl", "-NB", "--socket=/run/mysqld/mysqld.sock", "-e", sql]
        return [row.split("\t") for row in subprocess.check_output(client, text=True).lower().splitlines()]

    version = server_sandbox.server_version()
    has_full_names = tuple(map(int, version.split(".")[:2])) >= (10, 10)
    statements = [sql.format(collation="FULL_COLLATION_NAME" if has_full_names else "COLLATION_NAME") for sql in QUERIES.values()]
    plugins = "SELECT PLUGIN_NAME, PLUGIN_LIBRARY FROM information_schema.ALL_PLUGINS WHERE PLUGIN_LIBRARY IS NOT NULL"
    *results, libraries = map(query, [*statements, plugins])
    print(json.dumps({"version": version, "libraries": dict(libraries), **dict(zip(QUERIES, results))}))


def sections_of(suite):
    """Returns the version of a suite's server, and the rows of each section of the table."""
    facts = json.loads(subprocess.check_output([sys.executable, __file__, suite]))
    libraries = {name.replace("-", "_"): library.removesuffix(".so") for name, library in facts["libraries"].items()}
    early, main, *plugins, removed = option_arrays(server_sandbox.suite_root(suite), sorted(set(libraries.values())))
    sections = {"early": early, "server": main}
    for options in filter(None, plugins):
        # Each plugin option also exists with the prefix `plugin_`, which the reader of the table adds.
        names = {option[0] for option in options}
        options = [option for option in options if not (option[0].startswith("plugin_") and option[0][7:] in names)]
        plugin = options[0][0]
        if not options[0][4].startswith("OFF,ON,FORCE"):
            sections[f"required-plugin {plugin.split('_')[0]}"] = options
        else:
            options[0] = [plugin, "plugin", "optional", "", ""]
            sections[f"plugin {plugin} {libraries.get(plugin, '')}".strip()] = options
    sections["removed"] = removed
    for name, options in sections.items():
        # The parser uses the first of several options with the same name.
        sections[name] = list({option[0]: option for option in reversed(options)}.values())

    # The same collations exist for many character sets, so they are listed by the rest of their name.
    character_sets = collections.defaultdict(list)
    for collation, character_set in sorted(facts["collations"]):
        rest = collation.removeprefix(character_set).removeprefix("_")
        character_sets[rest or "binary"].append("utf8mb3" if character_set == "utf8" else character_set)
    sections["collations"] = [[rest, ",".join(sorted(names))] for rest, names in character_sets.items()]
    option_names = {option[0] for options in (early, main, *plugins) for option in options}
    facts["sql-variables"] = [row for row in facts["sql-variables"] if row[0] not in option_names and not row[0].startswith("wsrep_provider_")]
    for name in "default-character-set", "locales", "engines", "sql-variables", "status":
        sections[name] = facts[name]
    return facts["version"], sections


def main():
    releases = [sections_of(suite) for suite in server_sandbox.SUITES]
    order, rows = [], collections.defaultdict(lambda: collections.defaultdict(list))
    for version, sections in releases:
        position = 0
        for section, section_rows in sections.items():
            if section not in order:
                order.insert(position, section)
            position = order.index(section) + 1
            for row in section_rows:
                rows[section][tuple(row)].append(version.rsplit(".", 1)[0])
    print("# Generated by scripts/servers/server_options.py. Do not edit.")
    print("[versions]", *(version for version, _ in releases), sep="\n")
    for section in order:
        print(f"[{section}]")
        for (name, *fields), series in sorted(rows[section].items()):
            print("\t".join([name, "*" if len(series) == len(releases) else ",".join(series), *fields]).rstrip("\t"))


if "gdb" in sys.modules:
    print_option_arrays()
else:
    import server_sandbox

    print_server_facts(sys.argv[1]) if len(sys.argv) > 1 else main()
