"""Runs galera-rca and compares its diagnoses with injected faults. Used by upstream_suite.py."""

import json
import os
import re
import subprocess
from dataclasses import dataclass

NODE_UNREACHABLE = r"^(node|peer)-cut-off$|^peers-(do-not-answer|stay-silent)$|^packets-lost$|^no-peer-reached$"

# For each kind of injected fault, the ids of the rules that describe it correctly.
RULES_BY_KIND = {
    "address": r"^cluster-address-|^peer-address-unparsable$|^left-for-unreachable-address$",
    "allowlist": r"^allowlist-refuse",
    "bootstrap_refused": r"^bootstrap-(not-safe|refused)",
    "cert_expired": r"^tls-.*expired|^tls-refuses-itself$",
    "cert_foreign": r"unknown-ca|certificate-(other-ca|untrusted)|^tls-refuses-itself$",
    "cluster_name": r"^cluster-name-mismatch",
    "crash": r"^crash-",
    "disk_full": r"disk-full|table-full|no-space",
    "forced_primary": r"^primary-bootstrapped|^pc-bootstrap",
    "freeze": r"^node-stalled(-briefly)?$|^node-died-silently$|^peer-cut-off$",
    "gcache": r"^ist-not-in-gcache|^sst-impossible-on-running-server",
    "ignored_error": r"-ignored$|^schema-drift-ddl-error$",
    "isolate": r"^gmcast-isolation-|" + NODE_UNREACHABLE,
    "ist_port": r"^ist-port-|^ist-refused-announced$",
    "key_missing": r"^tls-file-missing$",
    "kill": r"^node-(killed|died-silently)$|^peer-process-died$|^quorum-lost-peers-died$",
    "limit": r"too-large|cache-full|max-ws-rows",
    "no_primary": r"^nobody-|^no-primary-view|^primary-recovery-incomplete$|^peers-refuse-connection$|^no-peer-reached$",
    "one_way": NODE_UNREACHABLE,
    "partition": NODE_UNREACHABLE,
    "provider_option": r"^provider-option-unknown$",
    "replica": r"^replica-",
    "second_cluster": r"^bootstrapped-|^two-primary|^second-group|^conflicting-primaries$|^history-(forked|replaced)$",
    "server_option": r"^server-variable-unknown$|^command-line-argument-unknown$",
    "split_allowed": r"^split-brain-|^quorum-ignored$",
    "sst_certificate": r"^sst-tls-|^sst-certificate-|^state-transfer-request-bad-characters$",
    "sst_port": r"^sst-joiner-port-|^sst-no-data-in-time$",
    "state_removed": r"^state-file-missing$",
    "stunnel": r"^sst-stunnel-missing$",
    "vote": r"^vote-|^consistency-|^ddl-failed-left-by-vote$|^schema-(change-missed|drift)|^session-not-replicated",
}


@dataclass(frozen=True)
class Fault:
    """An injected fault. `kind` is a key of RULES_BY_KIND; a kind without a key is not expected to be diagnosed."""

    kind: str
    nodes: frozenset

    def is_described_by(self, diagnosis):
        """Returns whether the diagnosis has a rule of this kind and names a node that has the fault."""
        pattern = RULES_BY_KIND.get(self.kind)
        return bool(pattern and re.search(pattern, diagnosis["rule"]) and self.nodes & nodes_of(diagnosis))


def nodes_of(diagnosis):
    """Returns the names of the nodes that a diagnosis blames."""
    return set(diagnosis["node"].split(", "))


def is_failure(diagnosis):
    """Returns whether a diagnosis claims a failure, as opposed to a warning or a note."""
    return diagnosis["severity"] in ("error", "critical")


def analyze(binary, arguments):
    """Returns the exit status and the diagnoses above severity `info`, in rank order."""
    command = [binary, "analyze", "--format=json", *map(str, arguments)]
    result = subprocess.run(command, capture_output=True, check=False, env={**os.environ, "TZ": "UTC"})
    if not result.stdout:
        raise SystemExit(f"{' '.join(command)} failed: {result.stderr.decode(errors='replace')}")
    diagnoses = json.loads(result.stdout)["diagnoses"]
    return result.returncode, [diagnosis for diagnosis in diagnoses if diagnosis["severity"] != "info"]


def describe(diagnosis):
    """Formats a diagnosis for a list of misses."""
    state = "resolved" if diagnosis.get("in_service_since") else "open"
    return f"{diagnosis['rule']} on {diagnosis['node']} ({diagnosis['severity']}, {diagnosis['confidence']}, {state})"


def share(part, total):
    """Formats a count as `9/10 (90%)`. The percentage is rounded down, so that it never overstates a result."""
    return f"{part}/{total} ({100 * part // total}%)" if total else "-"
