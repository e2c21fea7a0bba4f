"""What an update may remove from ``FOLDER.saved``, and that it overwrites nothing there."""

from datetime import UTC, datetime

import pytest

from preflight.modules.folders.saving import SavedFolder
from preflight.transfers.tree import Tree
from tests.support.backup_histories import set_clock
from tests.support.listings import listing


@pytest.fixture(autouse=True)
def _noon_on_march_31(monkeypatch):
    set_clock(monkeypatch, datetime(2025, 3, 31, 12, tzinfo=UTC).timestamp())


def saved_with(*files):
    return SavedFolder("/films.saved", "", listing(*files), Tree(root="/films"))


def test_backup_expires_only_after_30_full_days():
    saved = saved_with("2025-03-01T115959Z/a", "2025-03-01T120000Z/a", "2025-03-31T110000Z/a")
    assert sorted(saved.expired()) == ["2025-03-01T115959Z", "2025-03-01T115959Z/a"]


@pytest.mark.parametrize(
    "file",
    [
        "2020-01-01T000000Z-keep/a",
        "1-2020-01-01T000000Z/a",
        "001_2020-01-01/2020-01-01T000000Z/a",
        "2020-01-01T000000Z",
    ],
)
def test_nothing_but_a_dated_folder_expires(file):
    assert saved_with(file).expired() == []


def test_backups_of_the_same_second_get_later_names():
    saved = saved_with("2025-03-31T120000Z/a", "2025-03-31T120001Z/a")
    assert saved.next_dated() == "/films.saved/2025-03-31T120002Z"


def test_each_numbered_folder_follows_the_one_before():
    files = []
    for _ in range(3):
        files.append(saved_with(*files).next_numbered().removeprefix("/films.saved/") + "/a")
    assert [file[:4] for file in files] == ["001_", "002_", "003_"]


def test_new_copy_pushes_out_neither_the_first_nor_the_last_two_nor_another_file():
    copies = [f"{number}_2025-01-01/data/scores" for number in range(997, 1002)]
    saved = saved_with(*copies, "998_2025-01-01/data/settings")
    assert saved.older_copies(["data/scores"]) == [
        "999_2025-01-01/data/scores",
        "999_2025-01-01/data",
        "999_2025-01-01",
        "998_2025-01-01/data/scores",
    ]


def test_saved_folder_is_no_copy_of_a_file_with_its_name():
    saved = saved_with(*(f"00{number}_2025-01-01/data/{number}" for number in range(1, 6)))
    assert saved.older_copies(["data"]) == []
