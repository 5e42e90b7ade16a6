#!/usr/bin/env python3
"""Copies a directory of logs, rewriting TLS messages as other releases print them. Diagnoses must not change.

    scripts/rules/respell_tls.py FROM TO [SPELLING...]      creates TO/SPELLING for each spelling (default: all)

The lines quoted in case.json are rewritten along with the logs. Only the wording changes. The script does not imitate
older providers that print fewer lines or omit the verification result.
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

TABLE = Path(__file__).resolve().parents[2] / "crates/log/src/parse/tls/reasons.tsv"
ROWS = [row.split("\t") for row in TABLE.read_text().splitlines()[1:]]
TEXTS = sorted((row[3] for row in ROWS if row[0] != "verify" and row[1] != "-"), key=len, reverse=True)
REASON = rf"(?:(?:sslv3|ssl/tls|tlsv13?) )?(?:{'|'.join(map(re.escape, TEXTS))})"
RSA_REASON = "invalid padding|data too large for modulus"
OLD_PREFIX, NEW_PREFIX = "[Warning] WSREP: Handshake failed: ", "[Note] WSREP: Failed to establish connection: "

# (first OpenSSL version with the new text, old text, new text)
WORDING_CHANGES = [
    (3.0, "self signed certificate", "self-signed certificate"),
    (3.0, "unsupported certificate purpose", "unsuitable certificate purpose"),
    (3.2, "sslv3 alert", "ssl/tls alert"),
    (3.6, "certificate is not yet valid", "certificate is not yet valid or the system clock is incorrect"),
]


def respell(text, provider, openssl):
    for since, old_text, new_text in WORDING_CHANGES:
        text = text.replace(new_text, old_text)
        if openssl >= since:
            text = text.replace(old_text, new_text)

    def error_code(match):
        number = int(match[2], 16) | (0x0A000000 if openssl >= 3 else 0x14094000)
        function = {1.0: "SSL3_READ_BYTES", 1.1: "ssl3_read_bytes"}.get(openssl, "")
        return (f"{number}: '" if match[1] else "") + f"error:{number:08X}:SSL routines:{function}:"

    text = re.sub(r"(\b\d+: ')?error:(?:0A000|14\w{3})(\w{3}):SSL routines:\w*:", error_code, text)
    text = re.sub(r" \((?:SSL|rsa) routines\)", "", text)
    # Leave "unexpected eof" unchanged: a healthy bootstrap logs it only in providers that print the line as a Note.
    prefixes = rf"(?:{re.escape(OLD_PREFIX)}|{re.escape(NEW_PREFIX)})(?!unexpected eof)(?={REASON}|{RSA_REASON})"
    text = re.sub(prefixes, NEW_PREFIX if provider >= 23 else OLD_PREFIX, text)
    if provider >= 27:
        for reason, library in [(REASON, "SSL"), (RSA_REASON, "rsa")]:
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
        print(f"{name}: {changed} logs rewritten")


if __name__ == "__main__":
    if len(sys.argv) < 3 or not set(sys.argv[3:]) <= set(SPELLINGS):
        sys.exit(__doc__)
    main(*sys.argv[1:])
