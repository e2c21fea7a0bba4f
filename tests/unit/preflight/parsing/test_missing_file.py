"""Which file a hint suggests for a path that does not exist."""

from __future__ import annotations

import pytest

from preflight.parsing.missing_file import in_nearby_folder, with_similar_name


@pytest.fixture
def start(tmp_path):
    for name in ("conf/kiosk-1.conf", "a/motd", "files/motd", ".git/config", "site.yml"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).touch()
    return tmp_path


@pytest.mark.parametrize(
    ("name", "meant"),
    [
        ("conf/kisok-1.conf", "conf/kiosk-1.conf"),
        ("conf/kiosk-2.conf", ""),
        ("site", "site.yml"),
        ("filez", ""),
        ("nowhere/site.yml", ""),
    ],
)
def test_a_similar_name_is_a_file_with_the_same_numbers(start, name, meant):
    assert with_similar_name(name, start) == meant


@pytest.mark.parametrize(("name", "meant"), [("motd", "files/motd"), ("config", ""), ("/motd", "")])
def test_ansibles_folders_come_first_and_hidden_folders_never(start, name, meant):
    assert in_nearby_folder(name, start) == meant
