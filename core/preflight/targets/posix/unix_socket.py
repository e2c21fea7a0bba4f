"""Find out why a target could not connect to a Unix socket.

OpenSSH answers "open failed" whatever the cause, so the login account looks at the path.
"""

from __future__ import annotations

from contextlib import suppress

from preflight.errors import PreflightError
from preflight.interfaces.target import ConnectRefusedError, Machine, NothingListensError

# Prints a verdict. After "denied" come the account, the path that is in the way, and its listing.
_INSPECT = """
denied() { echo denied; id -un; printf '%s\\n' "$1"; LC_ALL=C ls -ldL "$1"; exit; }
p=$P
while [ -n "$p" ] && [ ! -e "$p" ]; do p=${p%/*}; done
if [ "$p" != "$P" ]; then
  if [ -d "$p" ] && [ ! -x "$p" ]; then denied "$p"; fi
  [ -L "$P" ] || echo missing
elif [ ! -S "$p" ]; then echo other
elif [ ! -w "$p" ]; then denied "$p"
fi
"""


async def socket_failure(machine: Machine, path: str, otherwise: str) -> ConnectRefusedError:
    """Return the error for a refused connection. ``otherwise`` is the cause if the path is fine."""
    lines: list[str] = []
    with suppress(PreflightError):
        lines = (await machine.exec(_INSPECT, env={"P": path}, short=True)).text.splitlines()
    match lines:
        case ["missing"]:
            return NothingListensError(f"the target has no socket {path}: is the service running?")
        case ["other"]:
            return ConnectRefusedError(f"{path} on the target is not a socket")
        case ["denied", account, obstacle, listing]:
            return ConnectRefusedError(
                f"the login account {account} may not connect to {path}, and become does not apply "
                f"to a forward: {_advice(account, obstacle, listing)}"
            )
        case _:
            return ConnectRefusedError(f"the target cannot connect to {path}: {otherwise}")


def _advice(account: str, obstacle: str, listing: str) -> str:
    mode, _, owner, group, *_ = listing.split()
    is_open_to_group = mode[6] in "xs" if mode.startswith("d") else mode[5] == "w"
    if is_open_to_group:
        return f"add {account} to the group {group}, which takes effect at the next login"
    return f"log in as {owner}, or open {obstacle} to a group of {account}"
