"""Prompt for hidden input, on the terminal or through the launcher.

An engine started for the console has no terminal. It sends ``?`` and the prompt over its ready
channel, and receives the answer as a line of JSON.
"""

from __future__ import annotations

import getpass
import json
from argparse import Namespace
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path

from preflight.errors import Problem
from preflight.secrets.prompts import Ask, no_prompt
from preflight.system.duplex import Endpoint, inherited
from preflight.system.terminal import TERMINAL
from preflight_tui.command.shared.credentials.secret_vars import inline_answers


def make_prompter(args: Namespace) -> Ask:
    """Return this command's prompt function. Values from ``--secret-var`` need no prompt."""
    answers = inline_answers(getattr(args, "secret_var", []))
    answers.update(getattr(args, "secret_answers", {}))  # from with_given_values()

    def ask(question: str) -> str:
        if question in answers:
            return answers[question]
        fd: int = args.engine_ready_fd
        return _ask_launcher(question, fd) if fd >= 0 else prompt_hidden(question)

    return ask


def can_prompt() -> bool:
    """Return whether this process has a terminal, even if stdin is redirected."""
    try:
        Path(TERMINAL).open("rb").close()
    except OSError:
        return False
    return True


def prompt_hidden(question: str) -> str:
    """Prompt on the terminal, even if stdin is redirected. Raises :class:`ConfigError`."""
    if not can_prompt():
        return no_prompt(question)
    from preflight_tui.command.shared.terminal.live_lines import (
        without_live_lines,  # imports asyncio
    )

    with without_live_lines():
        return getpass.getpass(question)


@cache
def launcher_channel(fd: int) -> Endpoint:
    """Return the channel to the launcher, from its inherited descriptor."""
    return inherited(fd)


def notify_launcher(fd: int, text: str) -> bool:
    """Send progress to the launcher. Return False if it has exited."""
    try:
        launcher_channel(fd).sendall(f"!{json.dumps(text)}\n".encode())
    except OSError:
        return False
    return True


def send_error_places(fd: int, problems: Sequence[Problem]) -> None:
    """Tell the launcher where the errors are, so that it can open an editor there."""
    with suppress(OSError, ValueError):  # the channel is closed once a run has started
        for place in ((each.file, each.line) for each in problems if each.line):
            launcher_channel(fd).sendall(f"@{json.dumps(place)}\n".encode())


def _ask_launcher(question: str, fd: int) -> str:
    answer = b""
    try:
        launcher_channel(fd).sendall(f"?{question}\n".encode())
        while not answer.endswith(b"\n"):
            chunk = launcher_channel(fd).recv(65536)
            if not chunk:
                raise KeyboardInterrupt  # the launcher exited
            answer += chunk
    except OSError:
        return no_prompt(question)
    return str(json.loads(answer))
