"""The expensive tests of ``../test_mixed_releases.py``."""

import json
import shutil
import time
from functools import partial
from pathlib import Path

import pytest

from preflight.watch.history import read_history
from tests.e2e.stored.test_mixed_releases import (
    FINDER_FILES,
    TODAY,
    with_config_file,
    with_edit_after_the_first_wave,
    with_journal,
    with_login,
    with_page,
)
from tests.e2e.stored.test_mixed_releases import commands as commands
from tests.e2e.stored.test_mixed_releases import computer as computer
from tests.e2e.stored.test_mixed_releases import player as player
from tests.support.command import preflight
from tests.support.folders import read_tree, write_tree
from tests.support.releases import COMMITS
from tests.support.site import sh
from tests.support.waiting import wait_until

VERSIONS = (*COMMITS, TODAY)
SINCE_0_10 = VERSIONS[VERSIONS.index("0.10.0") :]
SINCE_0_17 = VERSIONS[VERSIONS.index("0.17.0") :]
PLUGIN = Path(__file__).parent.with_name("roles_0c8820c") / "project/plugins"
LAST_COPY = {"old.mp4": b"no checkout has this film"}


def films_on(player):
    return {film.stem for film in player.glob("*.mp4")}


@pytest.mark.parametrize("version", COMMITS)
def test_each_laptop_deletes_only_its_own_film(computer, player, version):
    write_tree(player, LAST_COPY)
    old = computer(version).with_films(player, "first.mp4")
    old.apply()
    colleague = computer(TODAY).with_films(player, "second.mp4")
    colleague.apply()
    assert films_on(player) == {"old", "first", "second"}
    old.upgrade()
    (old.folder / "films/first.mp4").unlink()
    old.apply()
    assert films_on(player) == {"old", "second"}
    (colleague.folder / "films/second.mp4").unlink()
    colleague.apply()
    assert films_on(player) == {"old"}


@pytest.mark.parametrize("version", VERSIONS)
def test_stick_deletes_no_film_after_an_apply_of_today(computer, player, version):
    """A USB drive may carry an old engine, and a note that it misreads would cost videos."""
    write_tree(player, LAST_COPY)
    bundle = computer(version, "office").with_films(player, "stick.mp4").stage()
    computer(TODAY).with_films(player, "today.mp4").apply()
    computer(version, "stick").apply_bundle(bundle)
    assert films_on(player) == {"old", "today", "stick"}


@pytest.mark.parametrize("version", VERSIONS)
def test_film_of_a_wholly_ignored_folder_keeps_its_owner(computer, player, version):
    owner = computer(version, "owner").with_films(player, "own.mp4", ignore="/films/")
    owner.apply()
    computer(TODAY).with_films(player, "today.mp4").apply()
    computer(TODAY, "colleague").with_films(player, "other.mp4", ignore="/films/").apply()
    assert films_on(player) == {"own", "today", "other"}
    owner.upgrade()
    (owner.folder / "films/own.mp4").unlink()
    owner.apply()
    assert films_on(player) == {"today", "other"}


@pytest.mark.parametrize("version", COMMITS)
def test_due_restart_runs_once(computer, player, version):
    old, colleague = laptops = computer(version), computer(TODAY)
    for laptop in laptops:
        laptop.playbook(
            {"name": "Volume", "file": {"dest": f"{player}/volume", "content": "5"}},
            {"name": "Gate", "read_only": True, **sh(f"test -e {player}/mended")},
            {"name": "Restart", "on_change": ["Volume"], **sh(f"echo once >>{player}/restarts")},
        )
    old.apply(code=1)
    old.upgrade()
    (player / "mended").touch()
    for laptop in colleague, old:
        laptop.apply()
        assert (player / "restarts").read_text() == "once\n"


@pytest.mark.parametrize("version", COMMITS)
def test_halt_spares_the_other_machines_until_the_fix(computer, player, version):
    old, colleague = laptops = computer(version), computer(TODAY)
    setting = f"{player}/{{{{ target.name }}}}"
    for laptop in laptops:
        laptop.targets("a", "b", "c")
        laptop.playbook(
            {"name": "Write", "file": {"dest": setting, "content": "bad"}},
            targets=["all"],
            rollout={"waves": 1, "soak": 0},
            health=[{"name": "Look", **sh(f"! grep -qs bad {setting}")}],
        )
    old.apply("-t", "b,c", code=1)
    colleague.apply(code=1)
    assert read_tree(player) == {"b": b"bad"}
    for laptop in laptops:
        laptop.edit("site.yml", '"bad"', '"good"')
    assert "wave 1 starts: b\n" in colleague.apply()
    assert read_tree(player) == dict.fromkeys("abc", b"good")
    old.upgrade()
    old.apply()


def stage_slides(office, playbook, dest):
    """Stage a plugin that opens one source beside the playbook, and one in the project."""
    shutil.copytree(PLUGIN, office.folder / "plugins")
    if office.version in SINCE_0_17:  # these releases refuse a path that is not declared
        declared = 'source: str = field(default="", metadata={"format": "controller-path"})'
        office.edit("plugins/preflight-plugin-slide", 'source: str = ""', declared)
    office.playbook(
        *(
            {"name": name, "module": "slide", "params": {"source": path, "dest": f"{dest}/{name}"}}
            for name, path in {"slide": "slide.txt", "intro": "media/intro.txt"}.items()
        )
    )
    office.write(playbook, office.read("site.yml")).with_name("slide.txt").write_text("slide")
    office.write("media/intro.txt", "intro")
    return office.stage(playbook)


@pytest.mark.parametrize("playbook", ["site.yml", "plays/site.yml"])
@pytest.mark.parametrize("version", COMMITS)
def test_old_bundle_with_a_plugin_installs_what_it_did(computer, player, version, playbook):
    bundle = stage_slides(computer(version), playbook, player)
    computer(TODAY, "stick").apply_bundle(bundle)
    assert read_tree(player) == {"slide": b"slide", "intro": b"intro"}


@pytest.mark.parametrize("version", SINCE_0_10)
def test_review_with_finder_files_applies_as_shown(computer, player, version):
    laptop = with_page(computer(version), player)
    laptop.run("check", "site.yml", "--save", "review.json")
    if version != "0.10.0":
        laptop.write("page/.DS_Store", "looked at")
    outcome = preflight(laptop.folder, "apply", "--reviewed", "review.json")
    assert outcome.code == 0, outcome
    assert read_tree(player) == {"page": b"bad"} | (FINDER_FILES if version == "0.10.0" else {})


def test_bundle_applies_without_finder_files(computer, player):
    computer(TODAY).apply_bundle(with_page(computer("0.10.0"), player).stage())
    assert read_tree(player) == {"page": b"bad"}


@pytest.mark.parametrize("version", ["0.10.0", TODAY])
def test_config_file_counts_for_reviews_and_the_status(computer, player, version):
    laptop = with_config_file(computer(version), player, targets=["all"])
    today = partial(preflight, laptop.folder)
    laptop.run("check", "site.yml", "--save", "review.json")
    laptop.write("token", "not declared")
    if version == TODAY:
        laptop.write("ca.pem", "unreviewed")
        outcome = today("apply", "--reviewed", "review.json")
        assert "ca.pem" in outcome.out + outcome.err
        assert not read_tree(player)
        laptop.write("ca.pem", "bad")
    else:
        laptop.apply()  # its record, which names no file, must not outlive the next run
        assert today("status", "--exit-code").code == 0
        (player / "here").unlink()
    outcome = today("apply", "--reviewed", "review.json")
    assert read_tree(player) == {"here": b"bad"}, outcome
    assert today("status", "--exit-code").code == 0
    laptop.write("ca.pem", "edited")
    assert today("status", "--exit-code").code != 0


@pytest.mark.parametrize("version", SINCE_0_10)
def test_halt_of_a_task_with_a_config_file_stays_open(computer, player, version):
    health = [{"name": "Look", **sh(f"! grep -qs bad {player}/{{{{ target.name }}}}")}]
    laptop = computer(version)
    with_config_file(
        laptop, player, targets=["all"], rollout={"waves": 1, "soak": 0}, health=health
    )
    laptop.targets("a", "b")
    laptop.apply(code=1)
    shutil.rmtree(laptop.folder / ".preflight")
    laptop.edit("site.yml", '"rollout": {"waves": 1, "soak": 0}, ', "")
    outcome = preflight(laptop.folder, "apply", "site.yml")
    assert "rollout_stopped" in outcome.out + outcome.err
    assert not (player / "b").exists(), outcome
    if version == TODAY:
        laptop.write("ca.pem", "good")
        laptop.run("apply", "site.yml", "--waves=1", "--soak=0")
        assert (player / "b").read_text() == "good"


@pytest.mark.parametrize("version", SINCE_0_10)
def test_login_counts_for_no_review_or_status(computer, player, version):
    laptop = with_login(computer(version), player)
    today = partial(preflight, laptop.folder)
    laptop.run("check", "site.yml", "--save", "review.json")
    laptop.write("token", "renewed")
    if version != "0.10.0":
        laptop.write("ca.pem", "unreviewed")
        outcome = today("apply", "--reviewed", "review.json")
        assert "ca.pem" in outcome.out + outcome.err
        assert not read_tree(player)
        laptop.write("ca.pem", "bad")
    outcome = today("apply", "--reviewed", "review.json")
    assert read_tree(player) == {"here": b"bad"}, outcome
    assert "plugin_config_changed" not in outcome.out + outcome.err
    laptop.write("token", "renewed again")
    assert today("status", "--exit-code").code == 0


@pytest.mark.parametrize("ignore", ["token", "token\nca.pem"], ids=["one", "both"])
@pytest.mark.parametrize("version", SINCE_0_10)
def test_halt_of_a_task_with_a_login_stays_open(computer, player, version, ignore):
    health = [{"name": "Look", **sh(f"! grep -qs bad {player}/{{{{ target.name }}}}")}]
    laptop = with_login(
        computer(version), player, ignore, rollout={"waves": 1, "soak": 0}, health=health
    )
    laptop.targets("a", "b")
    laptop.apply(code=1)
    shutil.rmtree(laptop.folder / ".preflight")
    laptop.edit("site.yml", '"rollout": {"waves": 1, "soak": 0}, ', "")
    laptop.write("token", "renewed")
    outcome = preflight(laptop.folder, "apply", "site.yml")
    assert "rollout_stopped" in outcome.out + outcome.err
    assert not (player / "b").exists(), outcome
    if version != "0.10.0" and ignore == "token":
        laptop.write("ca.pem", "good")
        preflight(laptop.folder, "apply", "site.yml", "--waves=1", "--soak=0")
        assert (player / "b").read_text() == "good"


@pytest.mark.parametrize(("content", "code"), [("untested", 1), ("bad", 0)])
def test_reviewed_apply_compares_a_config_file_that_is_saved(computer, player, content, code):
    laptop = with_edit_after_the_first_wave(computer(TODAY), player)
    laptop.edit("site.yml", "echo untested", f"printf {content}")
    laptop.run("check", "site.yml", "--save", "review.json")
    laptop.run("apply", "--reviewed", "review.json", code=code)
    assert read_tree(player) == dict.fromkeys("a" if code else "ab", b"bad")


@pytest.mark.parametrize("version", ["0.10.0", TODAY])
def test_config_file_edited_during_a_rollout_only_warns_by_default(computer, player, version):
    laptop = with_edit_after_the_first_wave(computer(version), player)
    assert laptop.run("apply", "site.yml").count("[plugin_config_changed]") == (version == TODAY)
    assert read_tree(player) == {"a": b"bad", "b": b"untested\n"}


def test_config_file_is_not_its_namesake_beside_the_task(computer, player):
    laptop, colleague = computer(TODAY), computer(TODAY, "colleague")
    for each in (laptop, colleague):
        with_config_file(each, player)
        write_tree(each.folder, {"room/ca.pem": bytes(each.folder)})
        (each.folder / "site.yml").rename(each.folder / "room/tasks.yml")
        each.write("site.yml", "import: [room/tasks.yml]")
    laptop.run("check", "site.yml", "--save", str(colleague.folder / "review.json"))
    shutil.rmtree(laptop.folder)
    colleague.run("apply", "--reviewed", "review.json")  # its plugin has never been started
    assert read_tree(player) == {"here": b"bad"}


@pytest.mark.parametrize("method", ["check", "apply"])
@pytest.mark.parametrize("version", ["0.10.0", TODAY])
@pytest.mark.parametrize("key", ["cache", "source_cache"])
def test_plugin_may_write_to_a_path_in_its_config(computer, player, version, method, key):
    health = [{"name": "Look", **sh("true")}]
    laptop = with_journal(
        computer(version), player, method, key, rollout={"waves": 1, "soak": 0}, health=health
    )
    laptop.run("check", "site.yml", "--save", "review.json")
    if version == TODAY:  # the file that it only reads still counts
        laptop.write("ca.pem", "unreviewed")
        assert "ca.pem" in laptop.run("apply", "--reviewed", "review.json", code=3)
        laptop.write("ca.pem", "bad")
    # What only the apply writes differs from the review, like a person's edit.
    is_reviewed = version == TODAY and method == "apply"
    allow = ["--ignore-warning", "plugin_config_changed"] if is_reviewed else []
    laptop.run("apply", "--reviewed", "review.json", *allow)
    assert read_tree(player) == {"a": b"bad", "b": b"bad"}
    laptop.run("status", "--exit-code")


@pytest.mark.parametrize("method", ["check", "apply"])
def test_writes_of_a_plugin_close_no_halt(computer, player, method):
    health = [{"name": "Look", **sh(f"! grep -qs bad {player}/{{{{ target.name }}}}")}]
    laptop = with_journal(
        computer(TODAY), player, method, rollout={"waves": 1, "soak": 0}, health=health
    )
    laptop.apply(code=1)
    shutil.rmtree(laptop.folder / ".preflight")
    laptop.write("cache/seen", "as in another checkout")
    laptop.edit("site.yml", '"rollout": {"waves": 1, "soak": 0}, ', "")
    outcome = preflight(laptop.folder, "apply", "site.yml")
    assert "rollout_stopped" in outcome.out + outcome.err
    assert not (player / "b").exists(), outcome


@pytest.mark.parametrize("version", ["0.10.0", TODAY])
def test_each_operator_may_have_a_file_of_their_own(computer, player, tmp_path, version):
    laptop = with_config_file(computer(version), player)
    laptop.edit("site.yml", "{{ 'ca' }}.pem", f"{tmp_path}/own")
    (tmp_path / "own").write_text("one")
    laptop.run("check", "site.yml", "--save", "review.json")
    (tmp_path / "own").write_text("another")
    laptop.run("apply", "--reviewed", "review.json")
    assert read_tree(player) == {"here": b"another"}


def test_review_of_version_9_covers_a_config_file(computer, player):
    laptop = with_config_file(computer("0.11.0"), player)
    laptop.run("check", "site.yml", "--save", "review.json")
    laptop.write("ca.pem", "unreviewed")
    outcome = preflight(laptop.folder, "apply", "--reviewed", "review.json")
    assert (outcome.code, read_tree(player)) == (3, {}), outcome
    laptop.write("ca.pem", "bad")
    outcome = preflight(laptop.folder, "apply", "--reviewed", "review.json")
    assert (outcome.code, read_tree(player)) == (0, {"here": b"bad"}), outcome


def test_outage_that_0_11_saw_ends_after_the_upgrade(computer):
    laptop = computer("0.11.0")
    health = [{"name": "Player", **sh("test -e mended")}]
    laptop.playbook({"debug": {"msg": "hello"}}, health=health, targets=["all"])
    laptop.run("watch", code=1)
    wait_until(lambda: int(time.time()) > read_history(laptop.folder).last_pass_at)
    laptop.write("mended", "")
    assert preflight(laptop.folder, "watch").code == 0
    report = preflight(laptop.folder, "status", "--downtime", "2d", "--output", "json")
    (outage,) = json.loads(report.out)[0]["outages"]
    assert (outage["cause"], outage["has_recovered"]) == ('check "Player" failed', True)
