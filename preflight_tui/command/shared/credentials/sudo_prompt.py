"""Ask for a password on the terminal, while the run goes on for the other machines.

``getpass`` would block the event loop, and with it a cancel. So this polls the keyboard.
"""

from __future__ import annotations

import asyncio
import os
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING

from preflight.run.sudo.messages import SudoAnswer
from preflight.run.sudo.questions import Question
from preflight.system import terminal
from preflight.system.patterns import lazy_pattern
from preflight_tui.command.shared.terminal.live_lines import paused_live_lines

if TYPE_CHECKING:
    from preflight_tui.views.run_screens.sudo_question import QuestionText

_POLL_S = 0.03
_FIRST_KEY_S = 45  # a scheduled job may have a terminal, and one refused key must not stall it
_ESCAPE_SEQUENCE = lazy_pattern(rb"\x1b(\[[0-9;]*[@-~]|O.)")  # such as an arrow key
_LAST_CHARACTER = lazy_pattern(rb"[^\x80-\xbf]?[\x80-\xbf]*\Z")
_ENTER, _ERASE, _ERASE_ALL, _TAB = b"\r\n", b"\x7f\x08", b"\x15", b"\t"
_ERASE_LINE = "\x1b[K"
_DECLINE = b"\x1b\x04"  # Escape and Ctrl-D


def has_terminal() -> bool:
    """Return whether somebody can see a question, and type the answer."""
    return terminal.owns_input() and sys.stderr.isatty() and not os.environ.get("CI")


class TerminalPrompt:
    """A ``Prompt`` without echo."""

    is_open = False

    async def ask(self, question: Callable[[], Question]) -> SudoAnswer | None:
        if not terminal.owns_input():  # the job has been sent to the background
            return None
        from preflight_tui.views.run_screens.sudo_question import STORE_LOGIN, describe

        asked, restore = describe(question()), terminal.save_settings()
        login = "Tab uses the login password, " if asked.offers_login else ""
        share = "Tab before typing: for all machines, " if asked.is_login else ""
        store = STORE_LOGIN if asked.is_login else ""
        limit = (
            f"Typing nothing for {_FIRST_KEY_S} seconds counts as Esc." if asked.is_login else ""
        )
        lines = asked.refusal, asked.need, store, limit, f"Password ({login}{share}Esc declines): "
        with paused_live_lines("Still waiting for the password: "), suppress(EOFError, OSError):
            try:
                self.is_open = True
                terminal.read_hidden()  # keys that were typed before the question are no answer
                terminal.flush_input()
                _write(_ERASE_LINE + "\n".join(filter(None, lines)))
                return await _read_answer(asked)
            finally:
                self.is_open = False
                if terminal.owns_input():
                    terminal.flush_input()  # or the shell would get the rest of a password
                    restore()
                _write("\n")
        return None

    def accepted(self, target: str, answer: SudoAnswer) -> None:
        pass

    def finish(self) -> None:
        pass


async def _read_answer(asked: QuestionText) -> SudoAnswer | None:
    typed, is_shared = b"", False
    deadline = time.monotonic() + _FIRST_KEY_S if asked.is_login else None
    while terminal.owns_input():
        if keys := terminal.read_hidden():
            deadline = None
        elif deadline is not None and time.monotonic() >= deadline:
            _write("\nNo answer: going on without the machines that need a login password.")
            return None
        for key in _ESCAPE_SEQUENCE.sub(b"", keys):
            if key in _DECLINE:
                return None
            if key in _ENTER and typed:
                return SudoAnswer(password=typed.decode(errors="replace"), is_shared=is_shared)
            if key in _TAB and asked.offers_login and not typed:
                return SudoAnswer(use_login=True)
            if key in _TAB and asked.is_login and not typed:
                is_shared = not is_shared
                _write(f"\nPassword for {'all machines' if is_shared else 'this machine'}: ")
            elif key in _ERASE:
                typed = _LAST_CHARACTER.sub(b"", typed, count=1)
            elif key in _ERASE_ALL:
                typed = b""
            elif key not in _ENTER:
                typed += bytes([key])
        await asyncio.sleep(_POLL_S)
    return None


def _write(text: str) -> None:
    sys.stderr.write(text)
    sys.stderr.flush()
