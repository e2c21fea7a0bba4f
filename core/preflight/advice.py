"""The parts of the engine's messages that advise a flag of the command line, or a param.

A front end without flags has its own words for each member. So a message takes such advice from
here, and never spells it out. Fill in the ``{fields}`` with ``format``.
"""

from __future__ import annotations

from collections.abc import Container
from enum import Enum, StrEnum, unique


@unique
class Advice(StrEnum):
    """A piece of advice. One that a message can do without includes the punctuation before it."""

    ALLOW_LONGER_CLEANUP = "; if it needs more time, raise --cancel-grace"
    ALLOW_LONGER_SCREENSHOT = ": increase --timeout on a slow connection"
    ALLOW_LONGER_STEP = "; if the machine is slow, raise --timeout"
    APPLY_IGNORING = "an apply with --ignore-warning {warning}"
    ASK_SUDO_PASSWORD = ", or add --ask-sudo-password"  # not a password
    CHANGE_CONTROLLER = "; to change this computer instead, pass -t {name}"
    CHOOSE_FOLDER = ", or choose another --dir"
    EXEC_AS_ROOT = ", or use exec --become"
    EXEC_AS_USER = ", or exec --become-user NAME"
    GO_BACK = "roll back on purpose with --ignore-warning {warning}"
    GROUP_IS_SELECTED = ", which -t {name} selects"
    IGNORE_WARNING = "pass --ignore-warning {warning}"
    KEEP_MORE_RUNS = ", and --keep-runs keeps more"
    LEAVE_OUT_OF_APPLY = "add -t {selector} to the same apply"
    LEAVE_OUT_OF_REVIEW = "add -t {selector} to a new check --save"
    ONE_PROCESS = "; use --processes 1"
    ONLY_NARROWS = ": -t can only narrow them"
    PASS_SECRET = "pass --secret-var {name}"
    PASS_VARIABLE = "or pass -e {name}=…"
    REVIEW_AGAIN = "run check --save again"
    REVIEW_HERE = (
        ", which only this controller knows, so a review from elsewhere cannot help: "
        "run check --save on this controller, or finish with a plain apply"
    )
    SELECT_HOST = ", or select the host with -t {selector}"
    SKIP_BY_TAG = ", or give the task a tag and pass --skip-tags"
    SEND_AGAIN = "try again with --checksum"
    SEND_WHEN_WRITTEN = "try again when it is completely written, or with --checksum"
    TYPE_SECRET = "use --secret-var {name}"
    WAIT_FOR_RUN = "; use --if-busy wait to start after it"
    WAIT_FOR_TARGETS = "; see also --wait-for-targets"
    WITHOUT_WAVES = "without --waves and --soak, an apply changes all targets at once"


class ParamAdvice(Enum):
    """A param, the words that advise it, and the words for a user who cannot set it.

    The user of a built-in action can set only its inputs: see :func:`for_inputs`.
    """

    OR_EXCLUDE = "exclude", ", or exclude it", ""
    REMOVE = "exclude", "remove or exclude it", "remove it"
    REPAIR = "exclude", "repair, remove or exclude the link", "repair or remove the link"
    RENAME = "exclude", "rename or exclude it", "rename it"
    CHECK_BUILD = "exclude", "check the build and exclude", "check the build"
    CHECK_SOURCE = "exclude", "check the source and exclude", "check the source"
    REPLACE_LINK = "exclude", "exclude it, or put a copy", "put a copy"
    PACK_LINKS = "exclude", "to keep links, pack the folder as a tar file", "replace it with a copy"
    PRIVATE = (
        "exclude",
        "exclude them and use 'file' with mode: \"0600\" and their reader as owner",
        "move them out of the source",
    )
    SET_MODE = "mode", 'set mode: "u=rwX,go=rX" or ', ""
    SPARE = "exclude", "to exclude, or to keep if it is a default", "with only one of the two tasks"
    KEEP_WRITTEN = "keep", "if a program on the target writes it, list it in the task's keep; ", ""
    SINGLE_FILE = "src", "copy a single file with 'file'", "put it into a folder, and name that"

    def __str__(self) -> str:
        return self.value[1]


def for_inputs(message: str, inputs: Container[str] | None) -> str:
    """Keep a message's advice to a built-in action's ``inputs``. ``None`` is for other tasks."""
    if not message or inputs is None:
        return message
    for param, words, instead in (advice.value for advice in ParamAdvice):
        if param not in inputs:
            message = message.replace(words, instead)
    return message
