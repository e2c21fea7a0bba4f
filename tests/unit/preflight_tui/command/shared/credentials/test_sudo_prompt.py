"""Only a login prompt that nobody has touched ends by itself."""

from types import SimpleNamespace

import pytest

from preflight.run.sudo.messages import SudoNeed
from preflight.run.sudo.questions import Question
from preflight_tui.command.shared.credentials import sudo_prompt

LOGIN = SudoNeed("one", "me@one", is_login=True)


@pytest.mark.parametrize(
    ("login", "keys_by_second", "expected"),
    [
        (LOGIN, {45: b"", 46: b"ab\r"}, None),
        (LOGIN, {43: b"", 44: b"a", 900: b"", 901: b"b\r"}, "ab"),
        (LOGIN, {1: b"a\x7f", 900: b"", 901: b"b\r"}, "b"),
        (None, {900: b"", 901: b"ab\r"}, "ab"),
    ],
)
async def test_time_limit(monkeypatch, capsys, login, keys_by_second, expected):
    polls, now = iter([(0, b""), *keys_by_second.items()]), 0

    def read_hidden():
        nonlocal now
        now, keys = next(polls)
        return keys

    keyboard = SimpleNamespace(
        read_hidden=read_hidden,
        owns_input=lambda: True,
        flush_input=lambda: None,
        save_settings=lambda: lambda: None,
    )
    monkeypatch.setattr(sudo_prompt, "terminal", keyboard)
    monkeypatch.setattr(sudo_prompt, "time", SimpleNamespace(monotonic=lambda: now))
    answer = await sudo_prompt.TerminalPrompt().ask(lambda: Question(["one"], [], False, [], login))
    assert (answer and answer.password) == expected
    shown = capsys.readouterr().err
    assert ("45 seconds" in shown) == bool(login)
    assert ("No answer" in shown) == (expected is None)
