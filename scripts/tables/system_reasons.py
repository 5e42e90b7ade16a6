#!/usr/bin/env python3
"""Generates the errno and exit code tables from the installed programs.

    scripts/tables/system_reasons.py errno [MUSL] > crates/log/src/parse/errno/texts.tsv
    scripts/tables/system_reasons.py exit > crates/log/src/parse/exit/codes.tsv

Requires Linux with glibc and its message catalogs (libc-l10n), musl (MUSL is the path of its libc.so), a C compiler,
systemd, and rsync with its man page. Numbers, symbols and texts come from those programs. This script adds only the
grouping of exit codes into reasons that matter to a cluster operator.
"""

import collections
import errno
import gettext
import gzip
import os
import re
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

# Errors of STREAMS, shared libraries, keys and similar. Cluster programs do not fail with them, so their translations
# are omitted.
RARE_ERRNOS = {15, 25, 33, 34, *range(43, 61), *range(62, 71), *range(72, 90), 91, 92, 94, 96, 109, *range(117, 122), 123, 124,
        *range(126, 134)}
# The parser indexes texts by a prefix of this length.
MIN_TEXT_BYTES = 8
# Texts that neither current glibc nor musl has.
EXTRA_ERRNO_TEXTS = [("ESTALE", "old-glibc", "Stale NFS file handle"), ("ECANCELED", "asio", "Operation aborted"),
          ("EADDRNOTAVAIL", "bsd", "Can't assign requested address"), ("EDQUOT", "bsd", "Disc quota exceeded")]

SIGNALS = {"killed": "KILL", "terminated": "TERM", "interrupted": "HUP|INT|QUIT", "stream-broken": "PIPE",
           "crashed": "ILL|TRAP|ABRT|BUS|FPE|SEGV|SYS"}
# Translations that the glibc catalogs do not contain.
EXTRA_SIGNAL_TEXTS = {"Killed": ["Abgebrochen (Killed)", "Tué", "Zabit", "Убит", "Вбитий", "Öldürüldü", "Bị giết", "Dibunuh"]}
SYSTEMD = {"failed": "FAILURE", "not-executed": "EXEC", "sandbox": "NAMESPACE", "user-unknown": "USER|GROUP"}
RSYNC = {"invalid": "Syntax.*", "unsupported": ".*incompatibility", "stream-broken": ".*(socket I/O|data stream)",
         "interrupted": "Received SIG.*", "timed-out": "Timeout.*"}
# The shell and the SST scripts have no list of exit codes. The server maps the shell's 126, 127 and 143 to 13, 2 and 4.
UNLISTED = """\
shell	1	failed		general failure
shell	124	timed-out		timed out
shell	126	not-permitted		a required program is not executable
shell	127	missing		a required program is missing
script	2	missing		a required program or file is missing
script	3	interrupted		interrupted, or the server exited
script	4	terminated		it was killed
script	13	not-permitted		a required program is not executable
script	16	busy		a required port or lock is in use
script	22	invalid		invalid option, configuration or certificate
script	32	stream-broken		the data transfer failed (not an actual broken pipe)
script	42	unusable		the received data could not be used, or the port is in use
script	93	unsupported		the configured encryption is not supported
script	114	already-running		another state transfer is already running on that node
script	255	mover-failed		the data transfer program failed"""


def translators():
    files = sorted(Path("/usr/share/locale").glob("*/LC_MESSAGES/libc.mo")) or sys.exit("no libc message catalogs found; install libc-l10n")
    return {file.parts[-3]: gettext.GNUTranslations(file.open("rb")).gettext for file in files}


def musl_error_texts(library):
    """Returns musl's error texts by number. Runs a helper program, because a process cannot load two C libraries."""
    source = 'char *strerror(int); int puts(const char *); void exit(int); __attribute__((force_align_arg_pointer))' \
             'void _start(void) { for (int n = 0; n < 256; n++) puts(strerror(n)); exit(0); }'
    with tempfile.TemporaryDirectory() as directory:
        subprocess.run(["cc", "-nostdlib", "-o", f"{directory}/list", "-xc", "-", "-xnone", library], input=source, text=True, check=True)
        texts = subprocess.check_output([library, f"{directory}/list"], text=True).splitlines()
    return {number: text for number, text in enumerate(texts) if text != texts[0]}


def print_errno_table(musl="/lib/ld-musl-x86_64.so.1"):
    symbols = errno.errorcode | {getattr(errno, name): name for name in ("EAGAIN", "EDEADLK", "EOPNOTSUPP")}
    rows = [(number, "glibc", os.strerror(number)) for number in sorted(symbols)]
    rows += [(number, "musl", text) for number, text in musl_error_texts(musl).items() if number in symbols]
    rows += [(getattr(errno, symbol), source, text) for symbol, source, text in EXTRA_ERRNO_TEXTS]
    english_row_count = len(rows)
    rows += [(number, language, translate(os.strerror(number)).strip(" .`"))
             for language, translate in translators().items() for number in sorted(symbols.keys() - RARE_ERRNOS)]
    numbers_by_text = collections.defaultdict(set)
    for number, _, text in rows:
        numbers_by_text[text.lower()].add(number)
    print("# Made by scripts/tables/system_reasons.py. Columns: number, library or language, text; glibc's rows have the symbol.")
    for index, (number, source, text) in enumerate(rows):
        # Skip a translation that is used for two errors, because it is ambiguous.
        numbers = numbers_by_text.pop(text.lower(), None)
        if numbers and (index < english_row_count or len(numbers) == 1) and len(text.encode()) >= MIN_TEXT_BYTES:
            print(number, source, text, *[symbols[number]] * (source == "glibc"), sep="\t")


def print_exit_table():
    def print_row(kind, patterns, number, symbol, text):
        reason = next((reason for reason, pattern in patterns.items() if re.fullmatch(pattern, symbol or text)), "other")
        print(kind, number, reason, symbol, text, sep="\t")

    print("# Made by scripts/tables/system_reasons.py. Columns: list, number, reason, symbol, text.")
    print(UNLISTED)
    for symbol, number in re.findall(r"(\w+) +([1-9]\d*) (?:libc|systemd)", subprocess.getoutput("systemd-analyze exit-status")):
        print_row("systemd", SYSTEMD, number, symbol, symbol)
    manual = gzip.open("/usr/share/man/man1/rsync.1.gz", "rt").read().split('.SH "EXIT VALUES"')[1].split(".SH")[0]
    for number, text in re.findall(r"\\fB([1-9]\d*)\\fP \\- ([^.\n]+)", manual):
        print_row("rsync", RSYNC, number, "", re.sub(r"\\f.|\\&?", "", text))
    languages = translators().values()
    for signum in sorted(signum for signum in signal.Signals if signum < 32):
        text = signal.strsignal(signum)
        # The shell reports a job killed by one of these signals with libc's translated text.
        translations = languages if signum.name[3:] in ("KILL", "TERM", "SEGV", "ABRT", "BUS") else []
        for wording in dict.fromkeys([text, *(translate(text).strip() for translate in translations), *EXTRA_SIGNAL_TEXTS.get(text, [])]):
            print_row("signal", SIGNALS, signum.value, signum.name[3:], wording)


if __name__ == "__main__":
    commands = {"errno": print_errno_table, "exit": print_exit_table}
    if len(sys.argv) < 2 or sys.argv[1] not in commands:
        sys.exit(__doc__)
    commands[sys.argv[1]](*sys.argv[2:])
