"""usage: answer.py ANSWER COMMAND... Runs the command at a terminal, and types the answer at its prompt."""
import os
import pty
import select
import sys

pid, terminal = pty.fork()
if pid == 0:
    os.execv(sys.argv[2], sys.argv[2:])
output = b""
try:
    while True:
        if select.select([terminal], [], [], 1)[0]:
            output += os.read(terminal, 65536)
        # Ansible discards what is typed before it starts to read, so the answer is repeated until the next task begins.
        elif b"to continue" in output.rpartition(b"TASK [")[2]:
            os.write(terminal, sys.argv[1].encode() + b"\r")
except OSError:
    # The command has closed the terminal.
    sys.stdout.buffer.write(output)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
