"""Log a session in to a network share that has its own account, and out again."""

from __future__ import annotations

import logging
import re

from preflight.errors import PreflightError, Reason, TargetError
from preflight.interfaces.target import Become
from preflight.targets.windows import scripts
from preflight.targets.windows.session import NotDeliveredError, Session

_log = logging.getLogger(__name__)

# The request of a script or a program, which can open a path that its task does not name.
ANY_PATH = object()

_WRONG_LOGIN = (86, 1326)
_HINTS = {
    5: "the account may not use this share",
    53: "the target cannot reach the server",
    67: "the server has no share of this name",
    1219: "Windows allows one account per server: use the same one, or another name of the server",
    1312: "Windows still has the connection of a session that was cut off: try again in 15 minutes",
}


async def connect_share(session: Session, become: Become) -> None:
    """Let the agent and its programs use ``become.share``, or raise :class:`TargetError`."""
    server, share = _server_and_share(become)
    user = become.user.removeprefix(".\\")
    if "\\" not in user and "@" not in user:  # it is the server's account, not this machine's
        user = f"{server}\\{user}"
    params = {"share": share, "user": user, "password": become.password}
    result = await session.call(scripts.load("share"), params)
    if not isinstance(code := result.get("code"), int):
        return
    if code in _WRONG_LOGIN:
        raise TargetError(f"{share} rejected become.password for {user}", Reason.SUDO_AUTH_FAILED)
    cause = _HINTS.get(code, str(result.get("message")).strip())
    raise TargetError(f"cannot connect to {share} as {user} (error {code}): {cause}")


async def disconnect_share(session: Session, become: Become) -> None:
    """End the connection, which would make that of the next WinRM session fail with error 1312."""
    _, share = _server_and_share(become)
    try:
        await session.call(scripts.load("share"), {"share": share, "disconnect": True})
    except (PreflightError, NotDeliveredError) as exc:  # the task's own result stands
        _log.debug("cannot disconnect %s: %s", share, exc)


def names_server(request: object, become: Become) -> bool:
    """Return whether the data of a request has a path on the server of ``become.share``."""
    server, _ = _server_and_share(become)
    return bool(re.search(rf"(?i)[\\/]{{2}}{re.escape(server)}[\\/]", str(request)))


def _server_and_share(become: Become) -> tuple[str, str]:
    server, name = become.share.replace("/", "\\").split("\\")[2:4]
    return server, rf"\\{server}\{name}"
