"""Run the command on a pseudo-terminal, and read the text that stays on the screen."""

from __future__ import annotations

import re
from pathlib import Path

from tests.support.command import HEADLESS, Outcome, environment
from tests.support.pty_command import PtyCommand

_LIVE_LINES = re.compile(r"\x1b\[\?7l.*?\x1b\[\?7h|\x1b\[[KCJ]|\r", re.DOTALL)


def start(folder: Path, *args: str) -> PtyCommand:
    """Start ``preflight`` on a terminal of 80 columns, without colour."""
    env = environment(folder, TERM="xterm", NO_COLOR="1", CI="")
    sized = ["sh", "-c", 'stty cols 80 rows 40 && exec "$@"', "sh"]
    return PtyCommand(folder, [*sized, HEADLESS, *args], env)


def finish(command: PtyCommand) -> Outcome:
    code = command.end()
    return Outcome(code, _LIVE_LINES.sub("", command.shown), "")


def on_terminal(folder: Path, *args: str) -> Outcome:
    return finish(start(folder, *args))
