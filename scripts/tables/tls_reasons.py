#!/usr/bin/env python3
"""Generates the table of TLS failure reasons from the installed OpenSSL 3. Requires its headers.

    scripts/tables/tls_reasons.py > crates/log/src/parse/tls/reasons.tsv

Numbers, symbols and texts come from OpenSSL. This script adds only their grouping into reasons that matter to a cluster
operator.
"""

import ctypes
import ctypes.util
import re
import subprocess

# For each OpenSSL error list, the first pattern that matches a text determines its reason.
REASON_PATTERNS = {
    "verify": {
        None: "^ok$|out of memory",
        "revoked": "revoked|CRL|OCSP",
        "expired": "has expired",
        "not-yet-valid": "not yet valid",
        "other-ca": "signed certificate in certificate chain",
        "self-signed": "self.signed certificate",
        "unknown-issuer": "unable to get (local )?issuer|verify the first",
        "bad-signature": "signature failure",
        "wrong-purpose": "certificate purpose",
        "too-weak": "too weak",
        "name-mismatch": "(hostname|address) mismatch",
        "chain-invalid": "",
    },
    "alert": {
        "expired": "expired",
        "revoked": "revoked",
        "unknown-issuer": "unknown ca",
        "bad-signature": "decrypt error",
        "wrong-purpose": "unsupported certificate",
        "bad-certificate": "bad certificate",
        "unverified": "certificate unknown",
        "no-certificate": "certificate required|no certificate",
        "no-agreement": "handshake failure|insufficient security",
        "version": "protocol version",
        "denied": "access denied",
        "internal": "internal error",
        "other": "",
    },
    "ssl": {
        "unverified": "certificate verify failed",
        "no-certificate": "did not return a certificate|no certificates returned",
        "dh-too-small": "dh key too small",
        "key-too-small": "key too small",
        "digest-too-weak": "md too weak",
        "no-cipher": "no shared cipher|no ciphers available",
        "no-algorithm": "^no (shared|suitable) |wrong (signature type|curve)|legacy sigalg|no certificate assigned"
        "|missing (ecdsa signing cert|rsa certificate)",
        "version": "unsupported protocol|^version too|(wrong|unsupported) ssl version|no protocols|inappropriate fallback",
        "plaintext": "wrong version number|unknown protocol|packet length too long|bad record type",
        "http": "^https? (proxy )?request",
        "closed": "unexpected eof",
        "bad-signature": "^bad signature",
        "damaged": "bad record mac|digest check|bad decompression|^data length too|record too small|^length mismatch",
    },
}

# Texts missing from those lists: from other OpenSSL releases and libraries, asio, the OS, and user reports.
EXTRA_TEXTS = [
    ("verify", "wrong-purpose", "unsupported certificate purpose|unsuitable certificate purpose"),
    ("verify", "expired", "certificate expired|certificate is expired|expired certificate"),
    ("verify", "not-yet-valid", "certificate not yet valid"),
    ("verify", "unknown-issuer", "unknown CA|untrusted CA"),
    ("verify", "chain-invalid", "invalid non-CA certificate"),
    ("verify", "name-mismatch", "hostname verification failed"),
    ("alert", "no-agreement", "handshake failure"),
    ("alert", "other", "alert user canceled"),
    ("ssl", "unverified", "certificate verification failed|certificate verification failure"),
    ("ssl", "no-certificate", "no certificate returned"),
    ("ssl", "digest-too-weak", "ee md too weak"),
    ("ssl", "plaintext", "record layer failure"),
    ("ssl", "closed", "End of file|short read|stream truncated"),
    ("ssl", "bad-signature", "invalid padding|padding check failed|data too large for modulus|block type is not 01|EVP lib"),
    ("file", "file-missing", "No such file|file not found|ENOENT|error:80000002|error:02001002"),
    ("file", "file-unreadable", "Permission denied|EACCES|error:8000000D|error:0200100D"),
    ("file", "key-mismatch", "key values mismatch|key type mismatch"),
    ("file", "wrong-password", "bad decrypt|bad password read|problems getting password|maybe wrong password"
     "|unable to get passphrase|cipherfinal error|error converting private key"),
    ("file", "malformed", "no certificate or crl found|no start line|bad end line|bad base64 decode|wrong tag|PEM lib"
     "|no certificate found|bad magic number|short header|asn1 encoding routines|ASN1 lib|DECODER routines|not enough data"
     "|nested asn1 error|header too long|routines::unsupported"),
]


def numeric_macros(header, prefix):
    macros = subprocess.check_output(["cc", "-dM", "-E", "-"], input=f"#include <openssl/{header}>", text=True)
    return sorted((int(number), name) for name, number in re.findall(rf"#define ({prefix}\w+) (\d+)\n", macros))


def openssl_errors():
    ssl = ctypes.CDLL(ctypes.util.find_library("ssl"))
    ssl.OPENSSL_init_ssl(ctypes.c_uint64(0x200002), None)  # loads the texts
    ssl.X509_verify_cert_error_string.restype = ssl.ERR_reason_error_string.restype = ctypes.c_char_p
    for number, symbol in numeric_macros("x509_vfy.h", "X509_V_ERR_"):
        yield "verify", number, ssl.X509_verify_cert_error_string(ctypes.c_long(number)).decode(), symbol
    # The symbols of these errors are their texts in uppercase, so they are omitted.
    for number, _ in numeric_macros("sslerr.h", "SSL_R_"):
        text = (ssl.ERR_reason_error_string(ctypes.c_ulong(20 << 23 | number)) or b"").decode()
        if number < 1000:
            yield "ssl", number, text, ""
        else:
            yield "alert", number, re.sub(r"^\S+ (alert )?", "alert ", text), ""


def main():
    print("# Made by scripts/tables/tls_reasons.py. Columns: list, number, reason, text, symbol.")
    seen = set()
    for kind, number, text, symbol in openssl_errors():
        reason = next((reason for reason, pattern in REASON_PATTERNS[kind].items() if re.search(pattern, text)), None)
        if reason and text not in seen:
            seen.add(text)
            print(f"{kind}\t{number}\t{reason}\t{text}\t{symbol}".rstrip())
    for kind, reason, texts in EXTRA_TEXTS:
        first, *rest = texts.split("|")
        for text in [first, *rest]:
            if re.match("error:|E[A-Z]+$", text):
                print(f"{kind}\t-\t{reason}\t{first}\t{text}")
            elif text not in seen:
                print(f"{kind}\t-\t{reason}\t{text}")


if __name__ == "__main__":
    main()
