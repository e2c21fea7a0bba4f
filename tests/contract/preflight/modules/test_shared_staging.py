"""An update leaves alone the unfinished upload of another checkout."""

import shutil

import pytest

from preflight.errors import ModuleError
from tests.support import shared_staging
from tests.support.shared_staging import ARRIVED, FILM, Team


@pytest.fixture
def team(bench, tmp_path, monkeypatch):
    return Team(bench, monkeypatch, tmp_path / "player", str(tmp_path / "player"))


async def test_overtaken_upload_is_not_sent_again(team):
    await shared_staging.check_overtaken_upload_is_not_sent_again(team)


async def test_upload_of_an_excluded_film_stays(team, monkeypatch):
    monkeypatch.setattr("preflight.transfers.postponed._MIN_BYTES", 1)
    anna = team.checkout("anna", {"a.mp4": FILM})
    await team.cancel(anna)
    await team.apply(anna, exclude=["*.mp4"])
    await team.apply(anna)
    assert team.sent == len(FILM) - ARRIVED


async def test_removed_staging_folder_gets_a_clear_error(team):
    async def remove():
        shutil.rmtree(team.staging)

    team.meanwhile = remove
    with pytest.raises(ModuleError, match=r"^\S+/.preflight-partial was removed during the upload"):
        await team.apply(team.checkout("anna", {"a.mp4": FILM}))
