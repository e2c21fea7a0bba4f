"""The real releases since 0.7.0 use the same targets before today's code does.

Each has a checkout of its own, so they learn of each other only through the targets' notes.
"""

import json
import re
import shutil
import subprocess
import time
import zipfile
from functools import cache, partial
from pathlib import Path

import pytest

from preflight.watch.history import read_history
from tests.support.command import preflight
from tests.support.folders import read_tree, write_tree
from tests.support.releases import COMMITS, Release
from tests.support.site import Site, sh
from tests.support.waiting import wait_until

pytestmark = pytest.mark.tier("full")

TODAY = "today"
VERSIONS = (*COMMITS, TODAY)
SINCE_0_10 = VERSIONS[VERSIONS.index("0.10.0") :]
SINCE_0_17 = VERSIONS[VERSIONS.index("0.17.0") :]
PLUGIN = Path(__file__).with_name("roles_0c8820c") / "project/plugins"
LAST_COPY = {"old.mp4": b"no checkout has this film"}


class Computer(Site):
    """A folder in which one release runs. All of them log in to the same account."""

    def __init__(self, commands, parent, version, name="laptop"):
        super().__init__(parent / f"{name}-{version}" / "museum")
        self.version, self._command = version, commands(version)
        (self.folder / "home").symlink_to(parent / "home")

    def run(self, *args, code=0):
        outcome = self._command(self.folder, *args)
        assert outcome.code == code, f"{self.version}: {outcome.out}{outcome.err}"
        return outcome.out + outcome.err

    def upgrade(self):
        self.version, self._command = TODAY, preflight

    def with_films(self, player, *films, ignore="*.mp4"):
        subprocess.run(["git", "init", "-q", "--template=", self.folder], check=True)
        self.write(".gitignore", ignore)
        write_tree(self.folder / "films", dict.fromkeys(("playlist", *films), b"content"))
        sync = {"src": "films", "dest": str(player), "delete": True}
        self.playbook({"name": "Films", "sync": sync})
        return self

    def set_error(self, warning):
        self.edit("preflight.yml", '{"inventory"', f'{{warnings: {{{warning}: error}}, "inventory"')

    def stage(self, playbook="site.yml"):
        self.run("stage", playbook)
        (bundle,) = self.folder.glob("dist/bundles/*.zip")
        return bundle

    def apply_bundle(self, bundle, code=0):
        copy = shutil.copy(bundle, self.folder)
        return self.run("apply", "--bundle", copy, "-t", "here", code=code)


@pytest.fixture(scope="module")
def commands(tmp_path_factory):
    @cache
    def command_of(version):
        if version == TODAY:
            return preflight
        return Release(version, tmp_path_factory.mktemp("release")).preflight

    return command_of


@pytest.fixture
def computer(commands, tmp_path):
    (tmp_path / "home").mkdir()
    return partial(Computer, commands, tmp_path)


@pytest.fixture
def player(tmp_path):
    (tmp_path / "player").mkdir()
    return tmp_path / "player"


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


FINDER_FILES = {".DS_Store": b"1", "._page": b"\x00\x05\x16\x07"}


def with_page(laptop, dest, **keys):
    write_tree(laptop.folder / "page", {"page": b"bad", **FINDER_FILES})
    sync = {"src": "page", "dest": str(dest), "delete": True, "exclude": ["*.psd"]}
    laptop.playbook({"name": "Page", "sync": sync}, **keys)
    return laptop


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


@pytest.mark.tier("ci", "0.10.0-record")
@pytest.mark.parametrize(
    ("version", "lost"), [("0.10.0", "record"), ("0.10.0", "notes"), (TODAY, "record")]
)
def test_finder_files_close_no_halt(computer, player, tmp_path, version, lost):
    dest = f"{player}/{{{{ target.name }}}}"
    health = [{"name": "Look", **sh(f"! grep -qs bad {dest}/page")}]
    laptop = with_page(
        computer(version), dest, targets=["all"], rollout={"waves": 1, "soak": 0}, health=health
    )
    laptop.targets("a", "b")
    laptop.apply(code=1)
    shutil.rmtree(laptop.folder / ".preflight" if lost == "record" else tmp_path / "home")
    (tmp_path / "home").mkdir(exist_ok=True)
    if version == TODAY:
        laptop.write("page/.DS_Store", "looked at")
    laptop.edit("site.yml", '"rollout": {"waves": 1, "soak": 0}, ', "")
    outcome = preflight(laptop.folder, "apply", "site.yml")
    assert "rollout_stopped" in outcome.out + outcome.err
    assert not (player / "b").exists(), outcome
    laptop.write("page/page", "good")
    assert preflight(laptop.folder, "apply", "site.yml", "--waves=1", "--soak=0").code == 0
    assert read_tree(player / "b") == {"page": b"good"}


TRUST = """\
#!/usr/bin/env python3
from pathlib import Path
from preflight_sdk import ApplyResult, CheckResult, serve
class Trust:
    name, version = "trust", "1"
    config_schema = {"properties": {"ca": {"format": "controller-path"}}}
    def check(self, ctx, args, handle):
        wanted = Path(ctx.config["ca"]).read_bytes()
        return CheckResult(handle.get_optional_file(args["dest"]) != wanted)
    def apply(self, ctx, args, handle):
        handle.put_file(args["dest"], Path(ctx.config["ca"]).read_bytes())
        return ApplyResult()
serve(Trust)
"""


def with_config_file(laptop, player, **keys):
    files = {"plugins/preflight-plugin-trust": TRUST.encode(), "ca.pem": b"bad", "token": b"1"}
    write_tree(laptop.folder, files)
    (laptop.folder / "plugins/preflight-plugin-trust").chmod(0o755)
    params = {"dest": f"{player}/{{{{ target.name }}}}"}
    plugins = {"trust": {"config": {"ca": "{{ 'ca' }}.pem", "login": "token"}}}
    laptop.playbook({"name": "Trust", "module": "trust", "params": params}, plugins=plugins, **keys)
    return laptop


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


@pytest.mark.tier("ci")
def test_only_a_declared_config_file_is_bundled(computer, player):
    bundle = with_config_file(computer(TODAY), player).stage()
    with zipfile.ZipFile(bundle) as archive:
        assert {"ca.pem", "token"} & {Path(name).name for name in archive.namelist()} == {"ca.pem"}
    computer(TODAY, "stick").apply_bundle(bundle)
    assert read_tree(player) == {"here": b"bad"}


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


def with_login(laptop, player, ignore="token", **keys):
    """The plugin also declares ``token``. Git ignores that, and tracks the rest."""
    with_config_file(laptop, player, targets=["all"], **keys)
    declared = '{"login": {"format": "controller-path"}, "ca":'
    laptop.edit("plugins/preflight-plugin-trust", '{"ca":', declared)
    laptop.write(".gitignore", ignore)
    subprocess.run(["git", "init", "-q", "--template=", laptop.folder], check=True)
    subprocess.run(["git", "add", "."], cwd=laptop.folder, check=True)
    return laptop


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


@pytest.mark.tier("ci")
def test_login_may_be_renewed_during_a_rollout(computer, player):
    laptop = computer(TODAY)
    health = [{"name": "Renew", **sh(f"echo renewed >> {laptop.folder}/token")}]
    with_login(laptop, player, rollout={"waves": 1, "soak": 0}, health=health).targets("a", "b")
    assert "plugin_config_changed" not in laptop.run("apply", "site.yml")
    assert read_tree(player) == {"a": b"bad", "b": b"bad"}


@pytest.mark.tier("ci")
def test_login_is_bundled_only_on_request(computer, player):
    laptop = with_login(computer(TODAY), player)
    other = {"name": "Other", "module": "trust", "params": {"dest": f"{player}/other"}}
    laptop.edit("site.yml", '"tasks": [', f'"tasks": [{json.dumps(other)}, ')
    assert "Git ignores token" in laptop.run("stage", "site.yml", code=2)
    assert not [*laptop.folder.glob("dist/bundles/*.zip")]
    laptop.run("stage", "site.yml", "--ignore-warning", "plugin_login_bundled")
    (bundle,) = laptop.folder.glob("dist/bundles/*.zip")
    with zipfile.ZipFile(bundle) as archive:
        assert "token" in {Path(name).name for name in archive.namelist()}


@pytest.mark.tier("ci")
@pytest.mark.parametrize(
    ("name", "mode", "code"), [("cms.key", 0o644, 2), ("cms.txt", 0o600, 2), ("a.mp4", 0o644, 0)]
)
def test_file_from_outside_is_refused_if_it_looks_confidential(computer, player, name, mode, code):
    laptop = with_login(computer(TODAY), player)
    (laptop.folder / "token").rename(laptop.folder.parent / name).chmod(mode)
    laptop.edit("site.yml", ': "token"', f': "../{name}"')
    assert f"does not have ../{name}" in laptop.run("stage", "site.yml", code=code)


def with_edit_after_the_first_wave(laptop, player):
    edit = sh(f"test ! -e {player}/a || echo untested > {laptop.folder}/ca.pem")
    health = [{"name": "Edit", **edit}]
    with_config_file(
        laptop, player, targets=["all"], rollout={"waves": 1, "soak": 0}, health=health
    )
    laptop.targets("a", "b")
    return laptop


@pytest.mark.tier("quick", args=["site.yml"])
@pytest.mark.parametrize(
    "args", [["site.yml"], ["site.yml", "--processes", "2"], ["--reviewed", "review.json"]]
)
def test_config_file_edited_during_a_rollout_goes_no_further(computer, player, args):
    laptop = with_edit_after_the_first_wave(computer(TODAY), player)
    laptop.set_error("plugin_config_changed")
    laptop.run("check", "site.yml", "--save", "review.json")
    assert "ca.pem" in laptop.run("apply", *args, code=1)
    assert read_tree(player) == {"a": b"bad"}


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


@pytest.mark.tier("quick")
def test_config_file_edited_while_a_task_waits_goes_no_further(computer, player):
    """Only the second wave turns out to need the file, so one machine waits for the other."""
    laptop, name = computer(TODAY), "{{ target.name }}"
    edit = sh(f"test ! -e {player}-{name} || echo untested > {laptop.folder}/ca.pem")
    health, rollout = [{"name": "Edit", **edit}], {"waves": [1, "rest"], "soak": 0}
    with_config_file(laptop, player, targets=["all"], rollout=rollout, health=health)
    lose = {"name": "Lose", **sh(f"test {name} = a || mv {player}/{name} {player}-{name}")}
    laptop.edit("site.yml", '"tasks": [', f'"tasks": [{json.dumps(lose)}, ')
    laptop.targets("a", "b", "c")
    laptop.set_error("plugin_config_changed")
    write_tree(player, dict.fromkeys("abc", b"bad"))
    assert "ca.pem" in laptop.run("apply", "site.yml", code=1)
    assert list(read_tree(player).values()) == [b"bad", b"bad"]


@pytest.mark.tier("quick", "True")
@pytest.mark.parametrize("is_added", [True, False])
def test_config_file_that_comes_or_goes_after_a_review(computer, player, is_added):
    laptop = with_config_file(computer(TODAY), player)
    many = '{"more": {"items": {"format": "controller-path"}}, "ca":'
    laptop.edit("plugins/preflight-plugin-trust", '{"ca":', many)
    laptop.edit("site.yml", '"login": "token"', '"more": ["token", "extra"]')
    laptop.set_error("plugin_config_changed")
    laptop.run("check", "site.yml", "--save", "review.json")
    if is_added:
        laptop.write("extra", "unreviewed")
    else:
        (laptop.folder / "token").unlink()
    assert "plugin_config_changed" in laptop.run("apply", "--reviewed", "review.json", code=1)
    assert not read_tree(player)
    laptop.run("check", "site.yml", "--save", "review.json")
    laptop.run("apply", "--reviewed", "review.json")
    assert read_tree(player) == {"here": b"bad"}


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


def with_journal(laptop, player, method, key="cache", **keys):
    """The plugin also appends to a declared file, in ``method``."""
    with_config_file(laptop, player, targets=["all"], **keys).targets("a", "b")
    plugin, start = "plugins/preflight-plugin-trust", f"def {method}(self, ctx, args, handle):\n"
    laptop.edit(plugin, '{"ca":', '{"cache": {"format": "controller-path"}, "ca":')
    append = '        with open(ctx.config["cache"] + "/seen", "a") as file: file.write("x")\n'
    laptop.edit(plugin, start, start + append)
    laptop.edit("site.yml", '"login": "token"', '"cache": "cache"')
    for file in (laptop.folder / plugin, laptop.folder / "site.yml"):
        file.write_text(re.sub(r'"cache"(?=[]:])', f'"{key}"', file.read_text()))
    write_tree(laptop.folder, {"cache/seen": b""})
    return laptop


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


@pytest.mark.tier("quick")
def test_config_file_saved_during_the_change_itself_warns(computer, player):
    laptop = with_journal(computer(TODAY), player, "apply")
    assert "[plugin_config_changed]" in laptop.run("apply", "site.yml", "-t", "a")
    laptop.set_error("plugin_config_changed")
    laptop.edit("site.yml", '"module":', '"ignore_warnings": ["plugin_config_changed"], "module":')
    assert "plugin_config_changed" not in laptop.run("apply", "site.yml", "-t", "b")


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
