"""Performs real OpenSSL handshakes in memory, with the calls by which Galera loads its files.

Each argument is CERTIFICATE:KEY:OWN_CA_FILE:PEER_CA_FILE. For each one, prints whether the peer accepts the certificate
both from a client and from a server. Only the peer verifies, and it has the files peer.pem and peer.key.
"""

import ssl
import sys


def connection(is_server, certificate, key, ca_file, verify_mode, incoming, outgoing):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER if is_server else ssl.PROTOCOL_TLS_CLIENT)
    context.set_ciphers("DEFAULT:@SECLEVEL=2")
    context.check_hostname = False
    context.verify_mode = verify_mode
    context.load_cert_chain(certificate, key)
    context.load_verify_locations(ca_file)
    return context.wrap_bio(incoming, outgoing, server_side=is_server)


def is_accepted(is_server, certificate, key, own_ca_file, peer_ca_file):
    to_peer, to_owner = ssl.MemoryBIO(), ssl.MemoryBIO()
    peer = connection(not is_server, "peer.pem", "peer.key", peer_ca_file, ssl.CERT_REQUIRED, to_peer, to_owner)
    try:
        pending = [connection(is_server, certificate, key, own_ca_file, ssl.CERT_NONE, to_owner, to_peer), peer]
        for _ in range(20):
            side = pending.pop(0)
            try:
                side.do_handshake()
            except ssl.SSLWantReadError:
                pending.append(side)
            if not pending:
                return True
    except ssl.SSLError:
        return False
    sys.exit(f"the handshake with {certificate} did not end")


for files in sys.argv[1:]:
    print(all(is_accepted(is_server, *files.split(":")) for is_server in (False, True)))
