"""The fork server of one job, which listens on the socket that its argument names.

``sandbox.sh`` starts it inside the job's sandbox, and it ends with the sandbox. A job must never
use the suite's server, because that server would run the job's commands on the real computer.
"""

import atexit
import gc
import os
import socket
import sys
from importlib import import_module

# A job runs only a few commands, so loading more than a usual apply needs would not pay off.
_MODULES = (
    "preflight_tui.command.dispatch",
    "preflight_tui.command.shared.running.execution",
    "preflight.targets.ssh.connection",
)

if __name__ == "__main__":
    server = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    server.bind(sys.argv[1])
    if os.fork():
        os._exit(0)  # the job can start, because its requests wait in the socket
    gc.disable()
    from tests.support.preloaded import serve, skip_teardown

    atexit.register(skip_teardown)
    for module in _MODULES:
        import_module(module)
    gc.enable()
    serve(server)
