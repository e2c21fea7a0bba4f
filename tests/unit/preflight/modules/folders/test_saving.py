"""What an update may remove from ``FOLDER.saved``, and that it overwrites nothing there."""

from datetime import UTC, datetime
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from preflight.errors import ModuleError
from preflight.interfaces.transfers import Transfers
from preflight.module_support.paths.permissions import Permissions
from preflight.modules.apps.records import Settings
from preflight.modules.folders import saving
from preflight.modules.folders.saving import BackupCleanup, SavedFolder, plan_savings
from preflight.transfers.goal import Goal
from preflight.transfers.plan import SyncPlan
from preflight.transfers.tree import Entry, Tree
from tests.support.backup_histories import set_clock
from tests.support.listings import listing

MB = 2**20
EXPIRED = "2020-01-01T000000Z"
TODAY = "/films.saved/2025-03-31T120000Z"
GOAL = Goal("/films", lambda _: {}, (), (), delete=True, app=None, build="", origin="films")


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
    assert saved_with("2025-03-31T120000Z/a").next_dated() == "/films.saved/2025-03-31T120001Z"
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


def disk(*files, device="card", **fields):
    """List a folder in which each file takes one MB."""
    tree = replace(listing(*files), device=device, **fields)
    for entry in tree.entries.values():
        entry.size, entry.device = MB if entry.kind == "file" else 4096, device
    return tree


class Player:
    """Listings stand in for its full, foreign and Windows disks. An update replaces ``film``."""

    def __init__(self):
        self.dest, self.saved = disk("film", "log"), disk(f"{EXPIRED}/film")
        self.ctx = SimpleNamespace(transfers=Transfers())
        self.app_folder = ""

    async def scan(self, _root):
        return self.saved

    async def settings(self, *_):
        return Settings(self.app_folder)

    async def update(self, *, edits=(), renames=(), backup=True, **goal):
        self.plan = SyncPlan("/films", self.dest, Permissions(), "")
        self.plan.add("film", Entry(kind="file", size=MB, sha256="new"), "film")
        self.plan.steps.renames.update(renames)
        goal = GOAL._replace(backup=backup, **goal)
        return await plan_savings(goal, self.dest, self.plan, edits, self.ctx)


@pytest.fixture
def player(monkeypatch):
    player = Player()
    monkeypatch.setattr(saving, "folders_of", lambda _: player)
    monkeypatch.setattr(saving, "read_settings", player.settings)
    return player


async def test_backup_saves_what_is_replaced_and_says_that_old_backups_go(player):
    cleanup = await player.update()
    assert (player.plan.steps.saves, player.plan.saved_to) == ({"film": TODAY}, "/films.saved")
    assert cleanup.expired == [EXPIRED, f"{EXPIRED}/film"]
    assert "backups over 30 days old" in str(cleanup.changes)
    assert not cleanup.needs_room


async def test_edits_go_to_a_numbered_folder_beside_the_backup(player):
    await player.update(edits=["log"])
    assert player.plan.steps.saves["log"].startswith("/films.saved/001_")
    assert player.plan.steps.saves["film"] == TODAY


async def test_setting_aside_saves_only_what_is_at_risk_for_30_days(player):
    cleanup = await player.update(backup=False, set_aside={"film", "log"})
    assert player.plan.steps.saves == {"film": TODAY}
    assert cleanup.expired == [EXPIRED, f"{EXPIRED}/film"]


async def test_without_backup_only_a_task_that_deletes_makes_room_on_a_full_disk(player):
    assert await player.update(backup=False) == BackupCleanup()
    player.dest.free_bytes = 0
    assert await player.update(backup=False, delete=False) == BackupCleanup()
    assert (await player.update(backup=False)).expired == [EXPIRED, f"{EXPIRED}/film"]
    assert player.plan.steps.saves == {}


async def test_renamed_file_needs_no_backup(player):
    assert await player.update(renames={"trailer": "film"}) == BackupCleanup()


async def test_review_of_an_older_release_keeps_its_diff_and_still_saves(player):
    player.ctx.transfers.has_old_review = True
    await player.update()
    assert (player.plan.steps.saves, player.plan.saved_to) == ({"film": TODAY}, "")


@pytest.mark.parametrize("existing", ["film", "log"])
async def test_expired_backups_go_first_if_room_is_short(player, existing):
    player.dest = disk(existing, free_bytes=0)
    cleanup = await player.update()
    assert (cleanup.needs_room, cleanup.freed_bytes, cleanup.expired[0]) == (True, MB, EXPIRED)


async def test_backups_on_another_disk_do_not_go_to_make_room(player):
    player.dest = disk(device="stick", free_bytes=0)
    cleanup = await player.update()
    assert (cleanup.needs_room, cleanup.freed_bytes, cleanup.expired) == (False, 0, [])


@pytest.mark.parametrize(("free", "needs_room"), [(MB, False), (MB - 1, True), (0, True)])
async def test_copy_to_another_disk_may_need_the_room_of_expired_backups(player, free, needs_room):
    player.dest, player.saved.free_bytes = disk("film", device="stick"), free
    assert (await player.update()).needs_room is needs_room


async def test_full_disk_fails_and_names_the_folder_to_empty(player):
    player.saved = disk("mine/film", device="stick", free_bytes=0)
    with pytest.raises(ModuleError, match=r"empty /films\.saved, which holds 1"):
        await player.update()
    assert saved_with().advice_to_empty == ""


async def test_backup_fails_if_the_account_cannot_write_it(player):
    player.saved.writable = False
    with pytest.raises(ModuleError, match=r"cannot write to /films\.saved"):
        await player.update()


@pytest.mark.parametrize(
    ("dest", "needed"), [({}, 0), ({"device": "stick"}, MB), ({"naming": "fat"}, 6 * MB)]
)
def test_only_a_copy_needs_room_and_on_one_disk_the_upload_counts_too(dest, needed):
    assert (
        SavedFolder("", "", disk(), disk("film", **dest)).needed_bytes(["film"], 5 * MB) == needed
    )


@pytest.mark.parametrize(
    ("saved", "expected"),
    [
        ({}, True),
        ({"free_bytes": MB}, True),
        ({"free_bytes": MB - 1}, False),
        ({"writable": False}, False),
    ],
)
async def test_file_is_set_aside_only_with_room_and_permission(player, saved, expected):
    player.saved = disk(**saved)
    goal = GOAL._replace(backup=True)  # which has no other place to try
    assert await saving.can_save(["film"], goal, player.dest, player.ctx) is expected


@pytest.mark.parametrize("root", ["/", "D:\\", "\\\\server\\share\\"])
async def test_root_of_a_drive_cannot_have_backups(player, root):
    player.dest.root = root
    with pytest.raises(ModuleError, match="cannot save files next to"):
        await player.update()
    await player.update(backup=False, edits=["log"])


@pytest.mark.parametrize(
    ("root", "app_folder", "goal", "expected"),
    [
        ("/quiz/films", "/quiz", {}, ("/quiz.saved", "/films")),
        ("C:\\QUIZ\\films", "C:/Quiz", {}, ("C:\\QUIZ.saved", "/films")),
        ("/quiz\\films", "/quiz", {}, ("/quiz\\films.saved", "")),
        ("/quiz2/films", "/quiz", {}, ("/quiz2/films.saved", "")),
        ("/quiz/films", "", {}, ("/quiz/films.saved", "")),
        ("/quiz/films", "/quiz", {"app": None}, ("/quiz/films.saved", "")),
        ("/quiz/next", "/quiz", {"build": "dist"}, ("/quiz/next.saved", "")),
    ],
)
async def test_files_inside_an_apps_folder_are_saved_beside_it(
    player, root, app_folder, goal, expected
):
    player.app_folder = app_folder
    dest = Tree(root=root, naming="posix" if root.startswith("/") else "windows")
    saved = await SavedFolder.of(GOAL._replace(**{"app": "quiz"} | goal), dest, player.ctx)
    assert (saved.root, saved.inner) == expected


def test_empty_folder_that_held_no_copy_stays():
    saved = saved_with()
    saved.listing.entries["mine"] = Entry(kind="directory")
    assert saved.older_copies(["film"]) == []
