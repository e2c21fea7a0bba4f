"""Checkouts that share a folder on Windows, in real PowerShell."""

import pytest

from tests.support import shared_staging
from tests.support.folders import read_tree, write_tree
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


@pytest.fixture
def team(bench, machine, monkeypatch):
    return shared_staging.Team(bench, monkeypatch, machine.path(r"C:\Show"), r"C:\Show")


async def test_cancelled_sync_keeps_the_old_files_and_the_next_one_resumes(team):
    old = {"a.mp4": b"old", "list": b"1"}
    write_tree(team.dest, old)
    anna = team.checkout("anna", {"a.mp4": shared_staging.FILM})
    await team.cancel(anna)
    assert read_tree(team.dest).items() >= old.items()
    await team.apply(anna)
    assert team.sent == len(shared_staging.FILM) - shared_staging.ARRIVED
    assert read_tree(team.dest) == read_tree(anna / "films")
