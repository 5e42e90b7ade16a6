#!/usr/bin/env python3
"""Makes the tables of errno and of exit codes from the lists of the installed programs.

    scripts/system_reasons.py errno [MUSL] > src/log/parse/errno/texts.tsv
    scripts/system_reasons.py exit > src/log/parse/exit/codes.tsv

Needs Linux with glibc and its catalogues (libc-l10n), musl (MUSL is its libc.so), a C compiler, systemd, and rsync with
its manual. Numbers, symbols and texts are theirs. Ours is only which exit codes mean the same to who runs a cluster.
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

# Of STREAMS, shared libraries, keys and the like: no program of a cluster fails by them, so English is enough.
RARE = {15, 25, 33, 34, *range(43, 61), *range(62, 71), *range(72, 90), 91, 92, 94, 96, 109, *range(117, 122), 123, 124,
        *range(126, 134)}
# Texts are looked up by so many bytes.
SHORTEST = 8
# What the two lists lack.
OTHERS = [("ESTALE", "old-glibc", "Stale NFS file handle"), ("ECANCELED", "asio", "Operation aborted"),
          ("EADDRNOTAVAIL", "bsd", "Can't assign requested address"), ("EDQUOT", "bsd", "Disc quota exceeded")]

SIGNALS = {"killed": "KILL", "terminated": "TERM", "interrupted": "HUP|INT|QUIT", "stream-broken": "PIPE",
           "crashed": "ILL|TRAP|ABRT|BUS|FPE|SEGV|SYS"}
# Translations that these catalogues lack.
OTHER_SIGNALS = {"Killed": ["Abgebrochen (Killed)", "Tué", "Zabit", "Убит", "Вбитий", "Öldürüldü", "Bị giết", "Dibunuh"]}
SYSTEMD = {"failed": "FAILURE", "not-executed": "EXEC", "sandbox": "NAMESPACE", "user-unknown": "USER|GROUP"}
RSYNC = {"invalid": "Syntax.*", "unsupported": ".*incompatibility", "stream-broken": ".*(socket I/O|data stream)",
         "interrupted": "Received SIG.*", "timed-out": "Timeout.*"}
# The shell and the transfer scripts have no list. The server turns the shell's 126, 127 and 143 into 13, 2 and 4.
UNLISTED = """\
shell	1	failed		it failed, and did not say how
shell	124	timed-out		it took too long
shell	126	not-permitted		a program that it needs may not be run
shell	127	missing		a program that it needs is missing
script	2	missing		a program or file that it needs is missing
script	3	interrupted		it was interrupted, or its server ended
script	4	terminated		it was killed
script	13	not-permitted		a program that it needs may not be run
script	16	busy		the port or lock that it needs is in use
script	22	invalid		an option, its settings or its certificates are wrong
script	32	stream-broken		sending or receiving the data broke off; this is not an error of a pipe
script	42	unusable		the received data could not be used, or the port is in use
script	93	unsupported		the encryption that it was told to use is not supported
script	114	already-running		another transfer already runs on that node
script	255	mover-failed		the program that moves the data failed"""


def catalogues():
    files = sorted(Path("/usr/share/locale").glob("*/LC_MESSAGES/libc.mo")) or sys.exit("libc has no catalogues here")
    return {file.parts[-3]: gettext.GNUTranslations(file.open("rb")).gettext for file in files}


def of_musl(library):
    """Its texts by number; two C libraries don't fit into one process."""
    source = 'char *strerror(int); int puts(const char *); void exit(int); __attribute__((force_align_arg_pointer))' \
             'void _start(void) { for (int n = 0; n < 256; n++) puts(strerror(n)); exit(0); }'
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["cc", "-nostdlib", "-o", f"{folder}/list", "-xc", "-", "-xnone", library], input=source, text=True, check=True)
        texts = subprocess.check_output([library, f"{folder}/list"], text=True).splitlines()
    return {number: text for number, text in enumerate(texts) if text != texts[0]}


def errnos(musl="/lib/ld-musl-x86_64.so.1"):
    symbols = errno.errorcode | {getattr(errno, name): name for name in ("EAGAIN", "EDEADLK", "EOPNOTSUPP")}
    rows = [(number, "glibc", os.strerror(number)) for number in sorted(symbols)]
    rows += [(number, "musl", text) for number, text in of_musl(musl).items() if number in symbols]
    rows += [(getattr(errno, symbol), source, text) for symbol, source, text in OTHERS]
    english = len(rows)
    rows += [(number, language, translate(os.strerror(number)).strip(" .`"))
             for language, translate in catalogues().items() for number in sorted(symbols.keys() - RARE)]
    meanings = collections.defaultdict(set)
    for number, _, text in rows:
        meanings[text.lower()].add(number)
    print("# Made by scripts/system_reasons.py. Columns: number, library or language, text; glibc's rows have the symbol.")
    for index, (number, source, text) in enumerate(rows):
        # A text that translators have given to two errors tells neither.
        numbers = meanings.pop(text.lower(), None)
        if numbers and (index < english or len(numbers) == 1) and len(text.encode()) >= SHORTEST:
            print(number, source, text, *[symbols[number]] * (source == "glibc"), sep="\t")


def exits():
    def row(kind, meanings, number, symbol, text):
        reason = next((reason for reason, words in meanings.items() if re.fullmatch(words, symbol or text)), "other")
        print(kind, number, reason, symbol, text, sep="\t")

    print("# Made by scripts/system_reasons.py. Columns: list, number, reason, symbol, text.")
    print(UNLISTED)
    for symbol, number in re.findall(r"(\w+) +([1-9]\d*) (?:libc|systemd)", subprocess.getoutput("systemd-analyze exit-status")):
        row("systemd", SYSTEMD, number, symbol, symbol)
    manual = gzip.open("/usr/share/man/man1/rsync.1.gz", "rt").read().split('.SH "EXIT VALUES"')[1].split(".SH")[0]
    for number, text in re.findall(r"\\fB([1-9]\d*)\\fP \\- ([^.\n]+)", manual):
        row("rsync", RSYNC, number, "", re.sub(r"\\f.|\\&?", "", text))
    languages = catalogues().values()
    for one in sorted(one for one in signal.Signals if one < 32):
        text = signal.strsignal(one)
        # The shell tells of a job that these have ended, in the words of libc.
        others = languages if one.name[3:] in ("KILL", "TERM", "SEGV", "ABRT", "BUS") else []
        for words in dict.fromkeys([text, *(translate(text).strip() for translate in others), *OTHER_SIGNALS.get(text, [])]):
            row("signal", SIGNALS, one.value, one.name[3:], words)


if __name__ == "__main__":
    sys.exit({"errno": errnos, "exit": exits}.get("".join(sys.argv[1:2]), lambda *_: __doc__)(*sys.argv[2:]))
