"""What each capability of the plugin protocol means to an operator."""

from __future__ import annotations

from typing import NamedTuple

VENDOR_PREFIX = "preflight-tui/"


class Meaning(NamedTuple):
    """What a plugin ``can`` do with a capability, what follows ``otherwise``, and what to count."""

    can: str
    otherwise: str
    unit: str = "time"


_BY_SHORT_NAME = {
    "device": Meaning("control a device that has no shell", "it is meant for computers", "call"),
    "become": Meaning("act as root or another user", "a task with become is refused", "call"),
    "diff": Meaning("show what it would change", "a check shows no diff", "diff"),
    "stream": Meaning(
        "pass on what its commands print, live", "only the command and its age show", "command"
    ),
    "results": Meaning(
        "report percentages, warnings and data", "it reports only a message", "report"
    ),
    "copy": Meaning("send only what differs, and resume", "a broken upload starts again"),
    "files": Meaning("write a file with a mode and owner", "all can read a new file", "file"),
    "chunks": Meaning(
        "send and read files of any size", "a file must fit into one message", "large file"
    ),
    "folders": Meaning(
        "upload a new folder in one step", "its files are sent one by one", "folder"
    ),
    "forward": Meaning("connect to a service on the target", "it needs a client on the target"),
    "batch": Meaning("check a whole loop in one call", "each item takes its own call", "call"),
    "recheck": Meaning(
        "make a loop's changes in one call", "each change takes its own call", "call"
    ),
    "params-schema": Meaning(
        "have mistakes in params caught early", "it must find them itself", "call"
    ),
    "run-data": Meaning(
        "receive its config and the run's name", "the config comes with the params"
    ),
    "run-token": Meaning("do shared work once for all targets", "each target may repeat the work"),
    "mask": Meaning("hide a secret that it obtains", "only known secrets are hidden", "secret"),
    "file-errors": Meaning("tell missing from forbidden files", "both look like any other error"),
    "bytes": Meaning(
        "read a command's binary output", "bytes that are not text are lost", "command"
    ),
    "parent": Meaning(
        "have requests refused after their task", "a late one may still be carried out", "request"
    ),
}
MEANINGS = {VENDOR_PREFIX + name: meaning for name, meaning in _BY_SHORT_NAME.items()}
"""The capabilities by name, beginning with those that matter most to an operator."""

NEED_A_SHELL = frozenset(
    VENDOR_PREFIX + name
    for name in (
        "become",
        "stream",
        "copy",
        "files",
        "chunks",
        "folders",
        "file-errors",
        "bytes",
        "forward",
    )
)
"""The capabilities that do nothing on a device, even if they are agreed."""

ONLY_FOR = {
    f"{VENDOR_PREFIX}folders": "only for POSIX over SSH",
    f"{VENDOR_PREFIX}device": "only if the target is a device",
}
"""The capabilities that preflight offers only for some targets, and so not without a target."""

UNKNOWN = Meaning("use an extension of its own", "it goes without")
