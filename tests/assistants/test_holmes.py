"""Tests the toolset, the skill and the MCP server as HolmesGPT loads and calls them. No language model is used."""

import json
import os
import re
import shlex
import subprocess
from pathlib import Path

# Without this setting, LiteLLM downloads a price list on import.
os.environ["LITELLM_LOCAL_MODEL_COST_MAP"] = "True"
os.environ["PATH"] = f"{Path(os.environ['GALERA_RCA']).parent}:{os.environ['PATH']}"

import pytest
from holmes.core.tools import ToolInvokeContext
from holmes.plugins.skills.skill_loader import scan_skill_directory
from holmes.plugins.toolsets import load_toolsets_from_file

ROOT = Path(__file__).resolve().parents[2]
CASE, RULE = ROOT / "samples/sst-user-missing", "sst-user-login-refused"

# A fake kubectl with four pods: node1 has restarted, node2 and node3 are running, and node4 never started.
KUBECTL = f"""#!/bin/sh
case "$*" in
"--namespace=prod get pods --selector=app=db --output=name") printf 'pod/node%s\\n' 1 2 3 4 ;;
*" get pods "*) ;;
*" pod/node1 --container=mariadb --previous" | *" pod/node"[23]" --container=mariadb") cat "{CASE}/${{3#pod/}}.log" ;;
*) exit 1 ;;
esac
"""


def load_toolset(path):
    """Loads a toolset file, and returns a function that calls one of its tools and checks the status."""
    (toolset,) = load_toolsets_from_file(str(path))
    toolset.check_prerequisites()
    assert toolset.status.value == "enabled", toolset.error

    def call(name, status="success", **parameters):
        (tool,) = (tool for tool in toolset.tools if tool.name == name)
        assert set(parameters) <= set(tool.parameters)
        context = ToolInvokeContext.model_construct(llm=None, max_token_count=9999, tool_call_id="1", tool_name=name)
        result = tool.invoke(parameters, context)
        assert result.status.value == status, result
        return result.data

    return call


@pytest.fixture
def call(tmp_path, monkeypatch):
    (tmp_path / "kubectl").write_text(KUBECTL)
    (tmp_path / "kubectl").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    return load_toolset(ROOT / "contrib/holmesgpt/toolset.yaml")


def diagnosed_rule(output):
    return json.loads(output.splitlines()[-1])["diagnosis"]["rule"]


def test_tool_call_with_a_diagnosis_succeeds(call):
    assert diagnosed_rule(call("galera_analyze_files", path=str(CASE))) == RULE
    assert diagnosed_rule(call("galera_check", path=str(ROOT / "tests/check/guide-printed.cnf")))
    assert "node1" in call("galera_bootstrap", path=str(CASE / "node1.log"))
    pods = call("galera_analyze_pods", namespace="prod", selector="app=db", container="mariadb")
    assert diagnosed_rule(pods) == RULE and "missing: the log of pod/node4" in pods


def test_parameters_are_quoted_and_failures_are_errors(call):
    assert "it's $HOME; really" in call("galera_explain", text="it's $HOME; really")
    for path in "--version", "", "no such.log":
        call("galera_analyze_files", "error", path=path)
    assert "no pod" in call("galera_analyze_pods", "error", namespace="a b", selector="x in (y)", container="c")


def test_holmes_as_a_client_of_the_server(tmp_path):
    config = {"mode": "stdio", "command": "galera-rca", "args": ["mcp", "--root", str(CASE)]}
    (tmp_path / "mcp.yaml").write_text(json.dumps({"mcp_servers": {"galera": {"description": "-", "config": config}}}))
    assert diagnosed_rule(load_toolset(tmp_path / "mcp.yaml")("analyze", paths=["."])) == RULE


def test_the_skill_loads_and_its_commands_run():
    (skill,) = scan_skill_directory(ROOT / "contrib/skills")
    assert skill.name == "galera-rca" and 0 < len(skill.description) <= 1024
    commands = re.findall(r"^galera-rca .*", skill.content, re.MULTILINE)
    assert len(commands) == 8
    archive = ROOT / "tests/incidents/environment/no-inodes-then-a-vote/evidence.tar.xz"
    placeholders = {"LOGS": CASE, "ARCHIVE": archive, "my.cnf": ROOT / "tests/check/node3.cnf"}
    for command in commands:
        result = subprocess.run(
            [placeholders.get(word, word) for word in shlex.split(command, comments=True)], capture_output=True
        )
        assert result.returncode in (0, 1) and result.stdout, command
