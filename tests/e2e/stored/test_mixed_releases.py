"""The real releases since 0.7.0 use the same targets before today's code does.

Each has a checkout of its own, so they learn of each other only through the targets' notes.
"""

import json
import re
import shutil
import subprocess
import zipfile
from functools import cache, partial
from pathlib import Path

import pytest

from tests.support.command import preflight
from tests.support.folders import read_tree, write_tree
from tests.support.releases import Release
from tests.support.site import Site, sh

pytestmark = pytest.mark.xdist_group("mixed-releases")  # compile each release once

TODAY = "today"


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


FINDER_FILES = {".DS_Store": b"1", "._page": b"\x00\x05\x16\x07"}


def with_page(laptop, dest, **keys):
    write_tree(laptop.folder / "page", {"page": b"bad", **FINDER_FILES})
    sync = {"src": "page", "dest": str(dest), "delete": True, "exclude": ["*.psd"]}
    laptop.playbook({"name": "Page", "sync": sync}, **keys)
    return laptop


@pytest.mark.full_except("0.10.0-record")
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


def test_only_a_declared_config_file_is_bundled(computer, player):
    bundle = with_config_file(computer(TODAY), player).stage()
    with zipfile.ZipFile(bundle) as archive:
        assert {"ca.pem", "token"} & {Path(name).name for name in archive.namelist()} == {"ca.pem"}
    computer(TODAY, "stick").apply_bundle(bundle)
    assert read_tree(player) == {"here": b"bad"}


def with_login(laptop, player, ignore="token", **keys):
    """The plugin also declares ``token``. Git ignores that, and tracks the rest."""
    with_config_file(laptop, player, targets=["all"], **keys)
    declared = '{"login": {"format": "controller-path"}, "ca":'
    laptop.edit("plugins/preflight-plugin-trust", '{"ca":', declared)
    laptop.write(".gitignore", ignore)
    subprocess.run(["git", "init", "-q", "--template=", laptop.folder], check=True)
    subprocess.run(["git", "add", "."], cwd=laptop.folder, check=True)
    return laptop


def test_login_may_be_renewed_during_a_rollout(computer, player):
    laptop = computer(TODAY)
    health = [{"name": "Renew", **sh(f"echo renewed >> {laptop.folder}/token")}]
    with_login(laptop, player, rollout={"waves": 1, "soak": 0}, health=health).targets("a", "b")
    assert "plugin_config_changed" not in laptop.run("apply", "site.yml")
    assert read_tree(player) == {"a": b"bad", "b": b"bad"}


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


@pytest.mark.full_except(args=["site.yml"])
@pytest.mark.parametrize(
    "args", [["site.yml"], ["site.yml", "--processes", "2"], ["--reviewed", "review.json"]]
)
def test_config_file_edited_during_a_rollout_goes_no_further(computer, player, args):
    laptop = with_edit_after_the_first_wave(computer(TODAY), player)
    laptop.set_error("plugin_config_changed")
    laptop.run("check", "site.yml", "--save", "review.json")
    assert "ca.pem" in laptop.run("apply", *args, code=1)
    assert read_tree(player) == {"a": b"bad"}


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


@pytest.mark.full_except("True")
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


def test_config_file_saved_during_the_change_itself_warns(computer, player):
    laptop = with_journal(computer(TODAY), player, "apply")
    assert "[plugin_config_changed]" in laptop.run("apply", "site.yml", "-t", "a")
    laptop.set_error("plugin_config_changed")
    laptop.edit("site.yml", '"module":', '"ignore_warnings": ["plugin_config_changed"], "module":')
    assert "plugin_config_changed" not in laptop.run("apply", "site.yml", "-t", "b")
