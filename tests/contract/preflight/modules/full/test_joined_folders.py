"""The expensive tests of ``../test_joined_folders.py``."""

import shutil

import pytest

from preflight.errors import ModuleError
from tests.contract.preflight.modules.test_ignored_files import clone, files, share_notes
from tests.contract.preflight.modules.test_joined_folders import player as player
from tests.contract.preflight.modules.test_joined_folders import sync as sync
from tests.support.command import RunningCommand
from tests.support.folders import write_tree
from tests.support.site import Site

TAKES_LIST = """
from preflight import builtin_actions
from preflight.action_rules import FolderRules
from preflight.kiosk.places import media_places
builtin_actions._FOLDER_RULES[%r] = FolderRules(places=media_places)
"""


def run(site, player, *args, code=0):
    with RunningCommand(site.folder, args, prelude=TAKES_LIST % str(player)) as command:
        outcome = command.end()
    assert outcome.code == code, outcome
    return outcome.out


def playbook(site, player, *folders):
    task = {"src": "{{ folders }}", "dest": str(player), "delete": True}
    site.playbook({"sync": task}, vars={"folders": list(map(str, folders))})


def test_bundle_holds_every_folder_and_spares_a_colleagues_films(tmp_path, player):
    anna, ben = Site(clone(tmp_path / "anna", "a.mp4")), Site(clone(tmp_path / "ben"))
    share_notes(anna, ben, home=tmp_path / "home")
    (empty := tmp_path / "empty").mkdir()
    for site in anna, ben:
        share = write_tree(tmp_path / "share", {f"{site.folder.name}.png": b"1"})
        playbook(site, player, share, empty, "films")
        run(site, player, "stage", "site.yml", "--bundle-output-dir", "out")
        shutil.rmtree(share)
    empty.rmdir()
    for site in anna, ben:
        (bundle,) = (site.folder / "out").glob("*.zip")
        run(site, player, "apply", "--bundle", str(bundle), "-t", "here")
    assert files(player) == {"1-share/ben.png", "3-films/a.mp4", "3-films/list"}


def test_status_notices_that_another_playbook_has_replaced_a_copy(tmp_path, player):
    site = Site(write_tree(tmp_path / "site", {"town/a.png": b"1", "hall/b.png": b"2"}))
    playbook(site, player, "town", "hall")
    site.write("other.yml", f"tasks: [{{file: {{dest: {player}/2-hall/b.png, content: x}}}}]")
    run(site, player, "apply", "site.yml")
    before = run(site, player, "status")
    run(site, player, "apply", "other.yml")
    assert "other.yml" not in before
    assert "other.yml" in run(site, player, "status")


@pytest.mark.parametrize("ignore", [b"*.mp4", b"/films/"])
async def test_only_the_folder_in_git_is_guarded(sync, tmp_path, ignore):
    anna = clone(tmp_path / "anna", "a.mp4", ignore=ignore)
    ben = clone(tmp_path / "ben", ignore=ignore)
    share = write_tree(tmp_path / "share", {"old.mp4": b"1", "new.mp4": b"2"})
    await sync(share, anna / "films", checkout=anna)
    (share / "old.mp4").unlink()
    assert await sync(share, ben / "films", checkout=ben) == {"1-share/new.mp4", "2-films/a.mp4"}
    other = write_tree(tmp_path / "other", {"b.png": b"3"})
    assert "2-films/a.mp4" in await sync(share, other, checkout=ben)
    assert await sync(share, other, checkout=anna) == {"1-share/new.mp4", "2-other/b.png"}


async def test_emptied_folder_in_git_is_not_taken_for_an_ignored_one(sync, tmp_path):
    anna = clone(tmp_path / "anna")
    own = write_tree(anna / "own", {"a.png": b"1"})
    await sync(anna / "films", own, checkout=anna)
    (own / "a.png").unlink()
    assert await sync(anna / "films", own, checkout=anna) == set()


async def test_missing_folder_changes_nothing(sync, tmp_path, player):
    write_tree(tmp_path, {"town/a.png": b"1", "hall/a.png": b"2"})
    before = await sync("town", "hall")
    shutil.rmtree(tmp_path / "hall")
    write_tree(tmp_path, {"town/b.png": b"3"})
    with pytest.raises(ModuleError, match="cannot read src 'hall'"):
        await sync("town", "hall")
    assert files(player) == before == {"1-town/a.png", "2-hall/a.png"}
