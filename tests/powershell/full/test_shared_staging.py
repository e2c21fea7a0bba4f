"""The expensive tests of ``../test_shared_staging.py``."""

from tests.powershell.test_shared_staging import pytestmark as pytestmark
from tests.powershell.test_shared_staging import team as team
from tests.support import shared_staging


async def test_cancelled_upload_stays(team):
    await shared_staging.check_cancelled_upload_stays(team)


async def test_overtaken_upload_is_not_sent_again(team):
    await shared_staging.check_overtaken_upload_is_not_sent_again(team)


async def test_upload_goes_on_after_the_same_change(team):
    await shared_staging.check_upload_goes_on_after_the_same_change(team)


async def test_abandoned_upload_goes(team):
    await shared_staging.check_abandoned_upload_goes(team)


async def test_overtaken_upload_undoes_nothing(team):
    await shared_staging.check_overtaken_upload_undoes_nothing(team)


async def test_new_files_come_first(team):
    await shared_staging.check_new_files_come_first(team)
