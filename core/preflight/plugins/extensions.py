"""Declare the extensions and the handle operations of the plugin protocol.

An *extension*, or capability, is an optional feature of the protocol. It is active in a session if
both the host and the plugin list it in the handshake. A *handle operation* is a request with which
a plugin acts on its target, such as ``run_command``.

The host, ``plugin verify`` and the console all derive their lists from :data:`EXTENSIONS` and
:data:`HANDLE_OPERATIONS`. The SDK must not import the host, so ``preflight_sdk/protocol.py``
repeats the names, and a test compares them. See docs/plugins/protocol.md.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Annotated, NamedTuple

import msgspec

VENDOR_PREFIX = "preflight-tui/"

PARAMS_SCHEMA = "preflight-tui/params-schema"
RUN_DATA = "preflight-tui/run-data"
BATCH = "preflight-tui/batch"
PARENT = "preflight-tui/parent"
BYTES = "preflight-tui/bytes"
DIFF = "preflight-tui/diff"
CHUNKS = "preflight-tui/chunks"
FOLDERS = "preflight-tui/folders"
DEVICE = "preflight-tui/device"
BECOME = "preflight-tui/become"
RESULTS = "preflight-tui/results"
FILE_ERRORS = "preflight-tui/file-errors"
COPY = "preflight-tui/copy"
RUN_TOKEN = "preflight-tui/run-token"
FORWARD = "preflight-tui/forward"
STREAM = "preflight-tui/stream"
FILES = "preflight-tui/files"
RECHECK = "preflight-tui/recheck"
MASKING = "preflight-tui/mask"
INPUT = "preflight-tui/input"
UNIX_FORWARD = "preflight-tui/unix-forward"
OUTCOMES = "preflight-tui/outcomes"
ACCOUNTS = "preflight-tui/accounts"
RECONNECT = "preflight-tui/reconnect"
INVENTORY = "preflight-tui/inventory"
VALIDATE = "preflight-tui/validate"


class Extension(NamedTuple):
    """What an extension means to an operator, and where it applies."""

    can: str
    """What a plugin can do with the extension. The console completes "It can" with this."""
    otherwise: str
    """What happens without the extension."""
    unit: str = "time"
    """The noun with which the console counts the uses, as in "3 calls"."""
    rank: int = 100
    """Its place in the console's list, which begins with what matters most to an operator."""
    needs_shell: bool = False
    """Whether it does nothing on a device, even if both sides list it."""
    only_for: str = ""
    """Set if the host offers it only for some targets, to say which. ``pool.py`` adds it there."""
    is_always_in_verify: bool = False
    """Whether every scenario of ``plugin verify`` offers it, since a plugin may depend on it."""
    is_rare: bool = False
    """Whether few plugins need it, so that the console does not list it as missing."""


EXTENSIONS = {
    PARAMS_SCHEMA: Extension(
        can="have mistakes in params caught early",
        otherwise="it must find them itself",
        unit="call",
        rank=13,
    ),
    RUN_DATA: Extension(
        can="receive its config and the run's name",
        otherwise="the config comes with the params",
        rank=14,
    ),
    BATCH: Extension(
        can="check a whole loop in one call",
        otherwise="each item takes its own call",
        unit="call",
        rank=11,
    ),
    PARENT: Extension(
        can="have requests refused after their task",
        otherwise="a late one may still be carried out",
        unit="request",
        rank=19,
    ),
    BYTES: Extension(
        can="read a command's binary output",
        otherwise="bytes that are not text are lost",
        unit="command",
        rank=18,
        needs_shell=True,
    ),
    DIFF: Extension(
        can="show what it would change",
        otherwise="a check shows no diff",
        unit="diff",
        rank=3,
    ),
    CHUNKS: Extension(
        can="send and read files of any size",
        otherwise="a file must fit into one message",
        unit="large file",
        rank=8,
        needs_shell=True,
    ),
    BECOME: Extension(
        can="act as root or another user",
        otherwise="a task with become is refused",
        unit="call",
        rank=2,
        needs_shell=True,
    ),
    RESULTS: Extension(
        can="report percentages, warnings and data",
        otherwise="it reports only a message",
        unit="report",
        rank=5,
        is_always_in_verify=True,
    ),
    FILE_ERRORS: Extension(
        can="tell missing from forbidden files",
        otherwise="both look like any other error",
        rank=17,
        needs_shell=True,
        is_always_in_verify=True,
    ),
    COPY: Extension(
        can="send only what differs, and resume",
        otherwise="a broken upload starts again",
        rank=6,
        needs_shell=True,
        is_always_in_verify=True,
    ),
    FILES: Extension(
        can="write a file with a mode and owner",
        otherwise="all can read a new file",
        unit="file",
        rank=7,
        needs_shell=True,
        is_always_in_verify=True,
    ),
    RUN_TOKEN: Extension(
        can="do shared work once for all targets",
        otherwise="each target may repeat the work",
        rank=15,
    ),
    FORWARD: Extension(
        can="connect to a service on the target",
        otherwise="it needs a client on the target",
        rank=10,
        needs_shell=True,
        is_always_in_verify=True,
    ),
    STREAM: Extension(
        can="pass on what its commands print, live",
        otherwise="only the command and its age show",
        unit="command",
        rank=4,
        needs_shell=True,
    ),
    RECHECK: Extension(
        can="make a loop's changes in one call",
        otherwise="each change takes its own call",
        unit="call",
        rank=12,
    ),
    MASKING: Extension(
        can="hide a secret that it obtains",
        otherwise="only known secrets are hidden",
        unit="secret",
        rank=16,
        is_always_in_verify=True,
    ),
    INPUT: Extension(
        can="give a command stdin and variables",
        otherwise="a password must be in the script",
        unit="command",
        rank=16,
        needs_shell=True,
        is_always_in_verify=True,
    ),
    UNIX_FORWARD: Extension(
        can="connect to a Unix socket on the target",
        otherwise="it reaches only TCP ports",
        rank=10,
        needs_shell=True,
        is_always_in_verify=True,
    ),
    OUTCOMES: Extension(
        can="report no change, or no prediction",
        otherwise="each apply counts as a change",
        unit="report",
        rank=12,
        is_always_in_verify=True,
    ),
    ACCOUNTS: Extension(
        can="choose the account of each operation",
        otherwise="all run as the task's account",
        unit="operation",
        rank=20,
        needs_shell=True,
        is_always_in_verify=True,
    ),
    RECONNECT: Extension(
        can="log in again, and wait out a reboot",
        otherwise="it keeps the run's first login",
        unit="login",
        rank=21,
        needs_shell=True,
        is_always_in_verify=True,
    ),
    INVENTORY: Extension(
        can="learn the target's name and groups",
        otherwise="it gets only its params",
        unit="call",
        rank=22,
        is_rare=True,
        is_always_in_verify=True,
    ),
    VALIDATE: Extension(
        can="refuse a task before the run begins",
        otherwise="only its schema is checked early",
        rank=23,
        is_rare=True,
    ),
    FOLDERS: Extension(
        can="upload a new folder in one step",
        otherwise="its files are sent one by one",
        unit="folder",
        rank=9,
        needs_shell=True,
        only_for="only for POSIX over SSH",
    ),
    DEVICE: Extension(
        can="control a device that has no shell",
        otherwise="it is meant for computers",
        unit="call",
        rank=1,
        only_for="only if the target is a device",
    ),
}
"""Every extension by its name, in the order in which ``initialize`` lists them."""

HOST_CAPABILITIES = tuple(name for name, extension in EXTENSIONS.items() if not extension.only_for)
"""The extensions that the host offers for every target."""

LOOPBACK = "127.0.0.1"
_MAX_SOCKET_PATH_BYTES = 107
ByteCount = Annotated[int, msgspec.Meta(ge=0, le=2**53)]  # the range that all JSON parsers support


class AccountParams(msgspec.Struct, frozen=True, kw_only=True):
    """The members of :data:`ACCOUNTS`, which every operation on the target has."""

    as_login: bool = False
    as_user: str = ""


class RunCommandParams(AccountParams, frozen=True):
    """A script for the target's native shell. The untyped members belong to :data:`STREAM`.

    ``stdin``, which is base64 on the wire, and ``env`` belong to :data:`INPUT`. So does
    ``hide_output``, which only the wire trace reads. ``sudo_password`` belongs to :data:`ACCOUNTS`.
    """

    script: str
    stdin: bytes | None = None
    env: dict[str, str] | None = None
    sudo_password: str = ""
    stream: object = None
    index: object = None
    parent: int | None = None

    def __post_init__(self) -> None:
        for name, value in (self.env or {}).items():
            if not re.fullmatch(r"[A-Za-z_][A-Za-z0-9_]*", name):
                raise ValueError(f"env: {name[:80]!r} is not a valid variable name")
            if "\0" in value:
                raise ValueError(f"env: {name} contains a NUL character: pass the value in stdin")


class PutFileParams(AccountParams, frozen=True):
    """A file to write on the target. ``data`` is base64 on the wire.

    With ``offset``, this is a chunk, and ``final`` marks the last one.
    """

    path: str
    data: bytes
    offset: ByteCount | None = None
    final: bool = False
    mode: str | None = None
    owner: str | None = None
    group: str | None = None
    parent: int | None = None


class PutFolderParams(AccountParams, frozen=True):
    """A new target directory and the local files to put in it, relative to ``source``."""

    path: str
    source: str
    names: list[str]
    parent: int | None = None


class CopyParams(AccountParams, frozen=True):
    """A file or folder on the controller, and its place on the target.

    Without ``source``, only the permissions of the file ``path`` are meant.
    """

    path: str
    source: str | None = None
    mode: str | None = None
    owner: str | None = None
    group: str | None = None
    delete: bool = False
    index: int | None = None
    parent: int | None = None


class GetFileParams(AccountParams, frozen=True):
    """A file to read from the target, or a chunk of it if ``offset`` is set."""

    path: str
    offset: ByteCount | None = None
    max_bytes: ByteCount | None = None
    parent: int | None = None


class ForwardParams(msgspec.Struct, frozen=True):
    """A TCP address or a socket's path, as the target sees it. ``index`` is the batch item.

    ``check`` marks a forward that a check opens within an ``apply_batch``.
    """

    port: Annotated[int, msgspec.Meta(ge=1, le=65535)] | None = None
    host: str = LOOPBACK
    path: str | None = None
    index: int | None = None
    cleanup: bool = False
    check: bool = False
    parent: int | None = None

    def __post_init__(self) -> None:
        # sshd would drop the whole connection for a NUL.
        if not re.fullmatch(r"[\w.:%-]{1,253}", self.host):
            raise ValueError(f"host {self.host[:80]!r} is not a name or an IP address")
        if (self.port is None) == (self.path is None) or (self.path and self.host != LOOPBACK):
            raise ValueError("give either port, with an optional host, or path")
        if self.path is None:
            return
        if not self.path.startswith("/") or "\0" in self.path:
            raise ValueError(f"path {self.path[:200]!r} is not an absolute path")
        if len(self.path.encode()) > _MAX_SOCKET_PATH_BYTES:
            raise ValueError(f"the path of a socket has at most {_MAX_SOCKET_PATH_BYTES} bytes")

    @property
    def address(self) -> str:
        """The service's address, as messages show it."""
        host = f"[{self.host}]" if ":" in self.host else self.host
        return self.path or f"{host}:{self.port}"


class CloseForwardParams(msgspec.Struct, frozen=True):
    """The ``handle`` from the result of ``forward``. ``aborted``: the plugin has given up."""

    handle: int
    aborted: bool = False
    parent: int | None = None


class ReconnectParams(msgspec.Struct, frozen=True):
    """The params of ``reconnect``."""

    parent: int | None = None


FileParams = GetFileParams | PutFileParams | PutFolderParams | CopyParams
OperationParams = (
    RunCommandParams | FileParams | ForwardParams | CloseForwardParams | ReconnectParams
)


def require_extension(params: OperationParams, active: Collection[str]) -> None:
    """Raise ``ValueError`` for a member of an inactive extension that must not be ignored."""
    used: dict[str, str] = {}
    if isinstance(params, RunCommandParams) and (params.stdin or params.env):
        used[INPUT] = "stdin or env"
    if isinstance(params, ForwardParams) and params.path:
        used[UNIX_FORWARD] = "path"
    if isinstance(params, AccountParams) and (params.as_login or params.as_user):
        used[ACCOUNTS] = "as_login or as_user"
    for extension, members in used.items():
        if extension not in active:
            raise ValueError(f"to send {members}, list {extension} in the plugin's capabilities")


class Operation(NamedTuple):
    """A handle operation. ``operations.py`` performs it."""

    params: type[OperationParams]
    extension: str = ""
    """The extension that adds the operation. Empty if it belongs to the base protocol."""
    is_served_if_inactive: bool = False
    """Whether the host performs it even in a session in which its extension is not active."""
    writes: bool = False
    """Whether it writes files on the target."""


HANDLE_OPERATIONS = {
    "run_command": Operation(RunCommandParams),
    "put_file": Operation(PutFileParams, writes=True),
    "put_folder": Operation(PutFolderParams, FOLDERS, is_served_if_inactive=True, writes=True),
    "get_file": Operation(GetFileParams),
    "compare": Operation(CopyParams, COPY),
    "copy": Operation(CopyParams, COPY, writes=True),
    "forward": Operation(ForwardParams, FORWARD),
    "close_forward": Operation(CloseForwardParams, FORWARD),
    "reconnect": Operation(ReconnectParams, RECONNECT),
}
"""Every handle operation by the name of its method."""
