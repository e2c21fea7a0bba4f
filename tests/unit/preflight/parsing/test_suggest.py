from __future__ import annotations

import pytest

from preflight.parsing.suggest import nearest


@pytest.mark.parametrize(
    ("word", "expected"),
    [
        ("start the player", "Start the player"),
        ("start-the-player", "Start the player"),
        ("Start", "Start the player"),
        ("LOBBY", "Lobby"),
        ("cinema", ""),
    ],
)
def test_suggestions_ignore_case(word: str, expected: str) -> None:
    assert nearest(word, ["Lobby", "Start the player"]) == expected


@pytest.mark.parametrize(
    ("word", "expected"),
    [
        ("dset", "dest"),
        ("scr", "src"),
        ("mpde", "mode"),
        ("entrys", "entries"),
        ("pasword", "password"),
        ("pause", ""),
        ("mount", ""),
        ("password_lock", ""),
    ],
)
def test_only_a_likely_slip_gets_a_suggestion(word: str, expected: str) -> None:
    assert (
        nearest(word, ["dest", "entries", "mode", "password", "src", "timeout", "uses"]) == expected
    )
