"""Checkouts that share a folder on Windows, in real PowerShell."""

import pytest

from tests.support import shared_staging
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


@pytest.fixture
def team(bench, machine, monkeypatch):
    return shared_staging.Team(bench, monkeypatch, machine.path(r"C:\Show"), r"C:\Show")


@pytest.mark.tier("full")
async def test_cancelled_upload_stays(team):
    await shared_staging.check_cancelled_upload_stays(team)


@pytest.mark.tier("full")
async def test_overtaken_upload_is_not_sent_again(team):
    await shared_staging.check_overtaken_upload_is_not_sent_again(team)


@pytest.mark.tier("full")
async def test_upload_goes_on_after_the_same_change(team):
    await shared_staging.check_upload_goes_on_after_the_same_change(team)


@pytest.mark.tier("full")
async def test_overtaken_upload_undoes_nothing(team):
    await shared_staging.check_overtaken_upload_undoes_nothing(team)


@pytest.mark.tier("full")
async def test_abandoned_upload_goes(team):
    await shared_staging.check_abandoned_upload_goes(team)


async def test_new_files_come_first(team):
    await shared_staging.check_new_files_come_first(team)
