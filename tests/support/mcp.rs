//! Calls the tools of `galera-rca mcp`.

use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use super::Sandbox;
use super::wait::{TIME_LIMIT, TimedChild as _, within};

/// Returns the response of `mcp` to one call. Its input stays open until then, because it would not wait for a slow call.
pub(crate) fn call_tool(sandbox: &Sandbox, tool: &str, arguments: &Value) -> String {
    call_tool_with(sandbox, &[], tool, arguments)
}

/// Like [`call_tool`], with further `options` for the server.
pub(crate) fn call_tool_with(sandbox: &Sandbox, options: &[&str], tool: &str, arguments: &Value) -> String {
    let client = json!({ "name": "test", "version": "1" });
    let hello = json!({ "protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": client });
    let call = json!({ "name": tool, "arguments": arguments });
    let requests = [
        json!({ "jsonrpc": "2.0", "id": 1, "method": "initialize", "params": hello }),
        json!({ "jsonrpc": "2.0", "method": "notifications/initialized" }),
        json!({ "jsonrpc": "2.0", "id": 2, "method": "tools/call", "params": call }),
    ];
    let mut command = Command::new(env!("CARGO_BIN_EXE_galera-rca"));
    command.env_clear().env("GALERA_RCA_CONFIG", "").args(["mcp", "--root"]).arg(sandbox.path("")).args(options);
    let mut server = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("a server");
    let (mut input, output) = server.stdin.take().zip(server.stdout.take()).expect("pipes");
    requests.iter().for_each(|request| writeln!(input, "{request}").expect("written"));
    let response = within(TIME_LIMIT, || BufReader::new(output).lines().nth(1));
    drop(input);
    server.timed_wait().expect("the server exits");
    response.expect("in time").expect("a response").expect("text")
}
