"""Every guard of a write, against every module that writes a file.

To add a module, add it to ``WRITERS``. If a guard cannot concern it, say why in its ``exempt``.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import textwrap
from collections.abc import Callable, Mapping
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple

import pytest

import preflight
from preflight.modules import BUILTINS
from preflight.modules.file_writes.editor import FileEditor
from preflight.modules.file_writes.scripts import REPLACE_FILE
from tests.contract.test_file_rules import SECRET, project_with_plugins
from tests.support.modules import workbench
from tests.support.probe_plugin import events, run
from tests.support.served_folder import served_folder

# As root, the tests have an /etc of their own.
pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="it writes to /etc and sets owners")

KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIFVXmFWSfaLCn8tmPoKWtGxTrhbAwpUsq5lEnGBsL5MZ"
ON_MACHINE = "pwd=Otter-5521-lamp"  # no rule recognises this as a password
OLD = f"{ON_MACHINE}\n"


class Writer(NamedTuple):
    """``params`` gets the file, and the text that the task is to put into it."""

    params: Callable[[Path, str], dict]
    exempt: Mapping[str, str] = MappingProxyType({})


WHOLE_FILE = dict.fromkeys(["context", "builds_on"], "it sets the whole content")
NO_OPTIONS = dict.fromkeys(["validate", "permissions"], "it has no such param")
PLUGIN = {
    "conflict": "a plugin declares no claims",
    "builds_on": "a plugin's check waits for the earlier task instead",
    "validate": "it has no such param",
}
WRITERS = {
    "file": Writer(lambda path, text: {"dest": path, "content": f"v={text}\n"}, WHOLE_FILE),
    "file_line": Writer(lambda path, text: {"path": path, "line": f"v={text}"}),
    "file_key": Writer(lambda path, text: {"path": path, "format": "ini", "values": {"v": text}}),
    "download": Writer(
        lambda path, text: {"dest": path, "url": "{{ server }}/" + text},
        WHOLE_FILE
        | dict.fromkeys(["secret", "masking"], "the task does not know the content")
        | {"validate": "it has no such param"},
    ),
    "authorized_key": Writer(
        lambda path, text: {"user": "root", "path": path, "key": f"{KEY} {text}"},
        NO_OPTIONS
        | dict.fromkeys(["secret", "masking"], "public keys are not confidential")
        | {"builds_on": "its check waits for the earlier task instead"},
    ),
    "cron": Writer(
        lambda path, text: {"file": path.name, "variable": "V", "value": text},
        NO_OPTIONS
        | dict.fromkeys(["link", "memory", "parents"], "it writes only plain files in /etc/cron.d")
        | dict.fromkeys(["owner", "masking"], "cron needs root's file, whose new lines are shown")
        | {"builds_on": "its check waits for the earlier task instead"},
    ),
    "editor": Writer(lambda path, text: {"path": path, "line": f"v={text}"}, PLUGIN),
    "by_hand": Writer(
        lambda path, text: {"dest": path, "content": f"v={text}\n"}, PLUGIN | WHOLE_FILE
    ),
}
# These compute a system file's content in a script, which the last tests here cover.
SCRIPT_WRITERS = {"hostname", "firewalld"}


def guard(name):
    modules = [module for module, writer in WRITERS.items() if name not in writer.exempt]
    return pytest.mark.parametrize("site", modules, indirect=True)


class Site:
    """A project whose task lets one module write ``path``, in a folder that everybody can read."""

    def __init__(self, module, folder, path, server):
        self.module, self.folder, self.path, self._server = module, folder, path, server

    def task(self, text="new", **options):
        params = WRITERS[self.module].params(self.path, text) | options
        return {"name": "write", "module": self.module, "params": params}

    def run(self, command, *tasks):
        playbook = {"vars": {"server": self._server}, "tasks": tasks or [self.task()]}
        (self.folder / "site.yml").write_text(json.dumps(playbook, default=str))
        return run(self.folder, command)

    def apply(self, *tasks):
        outcome = self.run("apply", *tasks)
        assert outcome.code == 0, outcome.out + outcome.err
        assert "new" in self.path.read_text()


@pytest.fixture
def site(request, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    project_with_plugins(tmp_path)
    (tmp_path / "new").write_text("v=new\n")
    if request.param == "cron" and not shutil.which("crontab"):
        pytest.skip("needs cron")
    with tempfile.TemporaryDirectory(dir="/etc") as name, served_folder(tmp_path) as server:
        os.chmod(name, 0o755)
        in_cron = Path("/etc/cron.d", Path(name).name)
        path = in_cron if request.param == "cron" else Path(name, "settings")
        yield Site(request.param, tmp_path, path, server)
        in_cron.unlink(missing_ok=True)


def changes_of(outcome):
    return json.dumps(events(outcome, "task_finished")[-1]["changes"])


def test_every_module_that_writes_a_file_is_in_the_table():
    root = Path(preflight.__file__).parent / "modules"
    sources = {path: path.read_text() for path in root.rglob("*.py")}
    users = {
        path.stem
        for path, text in sources.items()
        if "modules.file_writes" in text and path.parent.name != "file_writes"
    }
    editors = {name for name, builtin in BUILTINS.items() if isinstance(builtin.module, FileEditor)}
    assert editors <= users == (WRITERS.keys() - {"editor", "by_hand"}) | SCRIPT_WRITERS, (
        f"add the module to WRITERS in {__file__}"
    )
    uploaders = {
        str(path.relative_to(root))
        for path, text in sources.items()
        if re.search(r"\b(put_content|put_file|put_file_then)\(", text)
    }
    assert uploaders == {
        *("file_writes/write.py", "download.py"),
        # These upload only preflight's own records, scripts and installers.
        *("apps/manifest.py", "apps/stamps.py", "windows/support/programs.py"),
        *("system_package.py", "windows/package.py"),
    }, "write a user's file with FileEditor or FileWrite, which have the guards"


@guard("secret")
def test_secret_does_not_become_readable(site):
    outcome = site.run("apply", site.task("{{ secret('key') }}"))
    assert SECRET not in outcome.out + outcome.err
    if site.module == "cron":
        assert (outcome.code, site.path.stat().st_mode & 0o777) == (0, 0o600)
    else:
        assert (outcome.code, site.path.exists()) == (1, False)
        assert "--ignore-warning readable_secret" in outcome.out


@guard("masking")
def test_diff_of_a_private_file_is_hidden(site):
    site.path.write_text("v=Otter\n")
    site.path.chmod(0o600)
    changes = changes_of(site.run("check"))
    assert "hidden" in changes
    assert "Otter" not in changes


@guard("context")
@pytest.mark.parametrize("old", [OLD, ON_MACHINE], ids=["newline", "no-newline"])
def test_diff_has_only_what_the_edit_changes(site, old):
    site.path.write_text(old if site.module != "editor" else OLD)
    outcome = site.run("check")
    assert "new" in changes_of(outcome)
    assert "Otter" not in outcome.out + outcome.err


@guard("link")
def test_link_is_followed_and_stays(site):
    real = site.path.with_name("real")
    real.write_text(OLD)
    site.path.symlink_to(real)
    site.apply()
    assert site.path.readlink() == real


@guard("memory")
def test_setting_is_not_written_through_a_link_into_memory(site):
    with tempfile.NamedTemporaryFile(dir="/dev/shm") as volatile:
        site.path.symlink_to(volatile.name)
        outcome = site.run("apply")
        assert (outcome.code, volatile.read()) == (1, b"")
        assert "--ignore-warning link_into_memory" in outcome.out


@guard("conflict")
def test_conflict_with_another_task_is_reported(site):
    whole = {"name": "whole", "file": {"dest": site.path, "content": OLD}}
    outcome = site.run("check", whole, site.task())
    assert "conflicting_tasks" in outcome.out + outcome.err


@guard("builds_on")
def test_dry_run_builds_on_an_earlier_task(site):
    first = {"file": {"dest": site.path, "content": "v=new\n", "create_only": True}}
    outcome = site.run("check", first, site.task())
    last = events(outcome, "task_finished")[-1]
    assert (last["status"], last.get("changes", [])) == ("ok", [])


@guard("validate")
def test_rejected_content_is_not_written(site):
    site.path.write_text(OLD)
    outcome = site.run("apply", site.task(validate=["grep", "-q", "other", "%s"]))
    assert (outcome.code, site.path.read_text()) == (1, OLD)
    site.apply(site.task(validate=["grep", "-q", "new", "%s"]))


@guard("atomic")
def test_file_is_replaced_and_keeps_its_mode(site):
    site.path.write_text(OLD)
    site.path.chmod(0o640)
    with site.path.open() as opened_before:
        site.apply()
        assert opened_before.read() == OLD
    assert site.path.stat().st_mode & 0o777 == 0o640
    assert not [*site.path.parent.glob(".preflight*")]


@guard("owner")
def test_file_keeps_its_owner(site):
    site.path.write_text(OLD)
    os.chown(site.path, 12345, 12346)
    site.apply()
    assert (site.path.stat().st_uid, site.path.stat().st_gid) == (12345, 12346)


@guard("permissions")
def test_permissions_are_set(site):
    site.apply(site.task(mode="0600", owner=12345))
    assert (site.path.stat().st_mode & 0o777, site.path.stat().st_uid) == (0o600, 12345)
    site.path.chmod(0o644)
    if site.module != "by_hand":  # whose own check compares only the content
        site.apply(site.task(mode="0600", owner=12345))
        assert site.path.stat().st_mode & 0o777 == 0o600


@guard("parents")
def test_missing_parents_are_created(site):
    site.path = site.path / "a/b"
    site.apply()


def replace_file(path, *command, first=""):
    script = f"{first}\n{REPLACE_FILE}replace_file {shlex.join([str(path), '', *command])}"
    return subprocess.run(["unshare", "--mount", "sh", "-c", script], check=False).returncode


def test_script_replaces_the_file_behind_a_link(tmp_path):
    real, link = tmp_path / "real", tmp_path / "link"
    real.write_text(OLD)
    real.chmod(0o640)
    os.chown(real, 12345, 12346)
    link.symlink_to(real)
    with real.open() as opened_before:
        assert replace_file(link, "echo", "new") == 0
        assert (opened_before.read(), real.read_text()) == (OLD, "new\n")
    assert (real.stat().st_mode & 0o777, real.stat().st_uid) == (0o640, 12345)


def test_script_keeps_the_file_if_the_command_fails(tmp_path):
    path = tmp_path / "hosts"
    path.write_text(OLD)
    assert replace_file(path, "sh", "-c", "echo half; exit 1") != 0
    assert (path.read_text(), [*tmp_path.glob(".preflight*")]) == (OLD, [])


def test_script_overwrites_a_bind_mount(tmp_path):
    outside, path = tmp_path / "outside", tmp_path / "hosts"
    outside.write_text(OLD)
    path.touch()
    assert replace_file(path, "echo", "new", first=f"mount --bind {outside} {path}") == 0
    assert outside.read_text() == "new\n"


async def test_model_in_contributing_has_the_guards(tmp_path):
    guide = (Path(__file__).parents[2] / "CONTRIBUTING.md").read_text()
    source = textwrap.dedent(guide.split("   ````python\n")[1].split("   ````")[0])
    assert source.count("\n") < 60
    names = {}
    exec(source, names)
    module, path = names["BUILTIN"].module, tmp_path / "missing/hosts"
    async with workbench(tmp_path) as bench:
        for entry in ("b", "a", "a"):
            await module.apply({"path": str(path), "entry": entry, "mode": "0600"}, bench.ctx)
        assert (path.read_text(), path.stat().st_mode & 0o777) == ("a\nb\n", 0o600)
        check = await module.check({"path": str(path), "entry": "c"}, bench.ctx)
        assert [change.after_kind for change in check.redacted] == ["hidden"]
