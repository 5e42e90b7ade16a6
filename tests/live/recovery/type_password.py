"""Usage: type_password.py PASSWORD COMMAND

Runs a shell command on a terminal, and types the password at each prompt, as a person would."""

import os
import pty
import sys


def answer_prompts(terminal):
    output = os.read(terminal, 4096)
    if output.rstrip().endswith(b"password:"):
        os.write(terminal, sys.argv[1].encode() + b"\n")
    return output


status = pty.spawn(["bash", "-c", f"stty cols 200 rows 50; {sys.argv[2]}"], answer_prompts)
sys.exit(os.waitstatus_to_exitcode(status))
