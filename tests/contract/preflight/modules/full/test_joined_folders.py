"""The expensive tests of ``../test_joined_folders.py``."""

import shutil

from tests.contract.preflight.modules.test_ignored_files import clone, files, share_notes
from tests.contract.preflight.modules.test_joined_folders import player as player
from tests.contract.preflight.modules.test_joined_folders import run
from tests.support.folders import write_tree
from tests.support.site import Site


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
