"""Run ``preflight`` through a job's fork server: ``job_client.py SOCKET ARGUMENT...``.

The command gets this process's streams, folder, environment and umask. This script starts for each
command, so it imports nothing of the project.
"""

import json
import os
import socket
import sys

if __name__ == "__main__":
    _, address, *args = sys.argv
    control, theirs = socket.socketpair()
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as server, theirs:
        server.connect(address)
        socket.send_fds(server, [b"."], [theirs.fileno(), 0, 1, 2])
    request = [args, os.getcwd(), dict(os.environ), False, "", os.umask(0)]
    control.sendall(json.dumps(request).encode() + b"\n")
    answer = control.recv(8, socket.MSG_WAITALL)  # the command's pid, and then its exit code
    if len(answer) < 8:
        sys.exit("the job's fork server has exited")
    code = int.from_bytes(answer[4:], "big", signed=True)
    sys.exit(code if code >= 0 else 128 - code)
