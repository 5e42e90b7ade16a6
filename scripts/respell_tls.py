#!/usr/bin/env python3
"""Copies a folder of logs with every TLS text as another release prints it. No diagnosis may change by that.

    scripts/respell_tls.py FROM TO [SPELLING...]      makes TO/SPELLING for each; all by default

The lines that a case.json quotes are respelt with the logs. Only words change: that older providers print fewer
lines, or no verdict, is not imitated.
"""

import json
import re
import shutil
import sys
from pathlib import Path

# (provider 26.4.x, OpenSSL)
SPELLINGS = {
    "openssl-1.0": (18, 1.0),
    "debian-11": (18, 1.1),
    "debian-12": (23, 3.0),
    "debian-13": (23, 3.5),
    "galera-27": (27, 3.0),
    "debian-sid": (27, 3.6),
}

TABLE = Path(__file__).resolve().parent.parent / "src/log/parse/tls/reasons.tsv"
ROWS = [row.split("\t") for row in TABLE.read_text().splitlines()[1:]]
TEXTS = sorted((row[3] for row in ROWS if row[0] != "verify" and row[1] != "-"), key=len, reverse=True)
REASON = rf"(?:(?:sslv3|ssl/tls|tlsv13?) )?(?:{'|'.join(map(re.escape, TEXTS))})"
OF_RSA = "invalid padding|data too large for modulus"
OLD, NEW = "[Warning] WSREP: Handshake failed: ", "[Note] WSREP: Failed to establish connection: "

# (since, before, now)
WORDS = [
    (3.0, "self signed certificate", "self-signed certificate"),
    (3.0, "unsupported certificate purpose", "unsuitable certificate purpose"),
    (3.2, "sslv3 alert", "ssl/tls alert"),
    (3.6, "certificate is not yet valid", "certificate is not yet valid or the system clock is incorrect"),
]


def respell(text, provider, openssl):
    for since, before, now in WORDS:
        text = text.replace(now, before)
        if openssl >= since:
            text = text.replace(before, now)

    def code(found):
        number = int(found[2], 16) | (0x0A000000 if openssl >= 3 else 0x14094000)
        function = {1.0: "SSL3_READ_BYTES", 1.1: "ssl3_read_bytes"}.get(openssl, "")
        return (f"{number}: '" if found[1] else "") + f"error:{number:08X}:SSL routines:{function}:"

    text = re.sub(r"(\b\d+: ')?error:(?:0A000|14\w{3})(\w{3}):SSL routines:\w*:", code, text)
    text = re.sub(r" \((?:SSL|rsa) routines\)", "", text)
    # The end of a stream is left alone: a healthy bootstrap tells of one only since the line is a Note.
    frames = rf"(?:{re.escape(OLD)}|{re.escape(NEW)})(?!unexpected eof)(?={REASON}|{OF_RSA})"
    text = re.sub(frames, NEW if provider >= 23 else OLD, text)
    if provider >= 27:
        for reason, library in [(REASON, "SSL"), (OF_RSA, "rsa")]:
            text = re.sub(rf"(?:connection|andshake failed|_handler\(\)): (?:{reason})", rf"\g<0> ({library} routines)", text)
    return text


def main(source, target, *names):
    for name in names or SPELLINGS:
        changed = 0
        for path in Path(shutil.copytree(source, Path(target, name), copy_function=shutil.copyfile)).rglob("*"):
            if path.name == "case.json":
                case = json.loads(path.read_text())
                if "key_lines" in case:
                    case["key_lines"] = json.loads(respell(json.dumps(case["key_lines"]), *SPELLINGS[name]))
                path.write_text(json.dumps(case))
            elif path.suffix == ".log":
                before = path.read_bytes().decode("latin-1")
                after = respell(before, *SPELLINGS[name])
                changed += after != before
                path.write_bytes(after.encode("latin-1"))
        print(f"{name}: {changed} logs respelt")


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 2 and set(sys.argv[3:]) <= set(SPELLINGS) else __doc__)
