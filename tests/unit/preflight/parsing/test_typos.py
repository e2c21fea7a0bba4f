"""One test decides whether a near name is certainly misspelt."""

import pytest

from preflight.parsing.suggest import typo_of


@pytest.mark.parametrize(
    ("word", "name"),
    [
        ("volme", "volume"),
        ("lobyy", "lobby"),
        ("webserevrs", "webservers"),
        ("PI4", "pi4"),
        ("db-host", "db_host"),
        ("dbhost", "db_host"),
        ("max_volme_2", "max_volume_2"),
        ("küchee", "küche"),
    ],
)
def test_typo(word, name):
    assert (typo_of(word, ["other", name]), typo_of(name, [word])) == (name, word)


@pytest.mark.parametrize(
    ("word", "name"),
    [
        ("volume", "volume"),
        ("db_port", "db_host"),
        ("dbservers", "webservers"),
        ("loby", "lobby"),
        ("kiosk4", "kiosk5"),
        ("kiosk", "kiosk2"),
        ("kiosk12", "kiosk21"),
        ("room_1_12", "room_11_2"),
        ("kiosk1a", "kiosk1b"),
        ("hall_a", "hall_b"),
        ("screen-a", "screen-b"),
        ("screenA", "screenB"),
        ("screen", "screen_a"),
        ("stale", "slate"),
        ("alone", "loner"),
    ],
)
def test_other_name(word, name):
    assert (typo_of(word, [name]), typo_of(name, [word])) == ("", "")
