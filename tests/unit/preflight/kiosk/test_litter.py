"""Which names that end in .tmp a kiosk's media_folder leaves out."""

from pathlib import Path

import pytest
import yaml

import preflight
from preflight.transfers.excludes import Excludes

ACTION = Path(preflight.__file__).parent / "builtin_actions/linux-kiosk/action.yml"


@pytest.fixture(scope="module")
def litter():
    tasks = yaml.safe_load(ACTION.read_text("utf-8"))["tasks"]
    (copy,) = (task for task in tasks if task["name"] == "Copy media_folder")
    return Excludes(copy["sync"]["exclude"])


@pytest.mark.parametrize("name", ["~WRL0001.tmp", "ppt3F2A.tmp", "hall/5C1D09AE.tmp"])
def test_temporary_file_of_office_is_litter(litter, name):
    assert litter.covers(name)


@pytest.mark.parametrize("name", ["Autumn.tmp/poster.png", "film.mp4.tmp", "lunch.tmp"])
def test_film_or_folder_that_played_before_is_still_sent(litter, name):
    assert not litter.covers(name)
