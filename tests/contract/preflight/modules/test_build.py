"""A build owns the files that it brought. ``test_linux_app.py`` adds the real launcher."""

import hashlib
import os
import shutil
import subprocess
import sys
import tempfile

import pytest

from preflight.errors import ModuleError
from preflight.events.warning_gate import WarningError, WarningGate
from preflight.interfaces.module import RunEnvironment
from preflight.modules.apps import records
from preflight.targets.local.target import LocalTarget
from preflight.warnings import WarningPolicy
from tests.support.build_histories import check_history, files_in
from tests.support.builtin_run import run_tasks
from tests.support.folders import describe_tree, read_tree, write_tree
from tests.support.modules import workbench
from tests.support.stub_programs import write_program

as_root = pytest.mark.skipif(os.getuid() != 0, reason="changing owners needs root")
SEEDS = int(os.environ.get("PREFLIGHT_TEST_INPUTS", "4"))


class App:
    def __init__(self, bench):
        self.bench, self.folder = bench, bench.folder
        self.dest, self.saved = self.folder / "show", self.folder / "show.saved"
        self.task = {"dest": str(self.dest), "app": "show"}
        self.warnings = []
        bench.change_context(on_warning=lambda warning: self.warnings.append(str(warning)))
        (self.folder / "calls").touch()
        self.program(
            "preflight-app",
            f'echo "$1" >>{self.folder}/calls; [ "$1" != program ] || echo {self.dest}/start',
        )

    def program(self, name, script):
        write_program(self.folder / "bin" / name, script)

    def set_up(self, command):
        settings = f"folder={self.dest}\nset -- {command}\n"
        write_tree(self.folder, {"etc/apps/show/next/settings": settings.encode()})

    def calls(self):
        return [verb for verb in (self.folder / "calls").read_text().split() if verb != "program"]

    def build(self, files):
        shutil.rmtree(self.folder / "build", ignore_errors=True)
        return write_tree(self.folder / "build", {"start": b"go", **files})

    async def deploy(self, module="sync", **args):
        self.warnings.clear()
        args = {**self.task, "src": "build", "build": True, **args}
        await self.bench.apply(module, **args)
        assert not (await self.bench.check(module, **args)).needs_change


@pytest.fixture
async def app(tmp_path, monkeypatch):
    monkeypatch.setattr(records, "POSIX_FOLDER", str(tmp_path / "etc"))
    monkeypatch.setenv("PATH", f"{tmp_path}/bin:{os.environ['PATH']}")
    async with workbench(tmp_path) as bench:
        yield App(bench)


@pytest.mark.full_except("0")
@pytest.mark.parametrize("seed", range(SEEDS))
async def test_build_is_exact_and_nothing_else_is_changed_or_lost(app, seed):
    def restarts():
        return app.calls().count("hold")

    await check_history(seed, app.bench, app.folder, app.dest, app.task, restarts)


async def test_copy_made_by_hand_is_adopted_with_one_warning_and_no_restart(app):
    shutil.copytree(app.build({"old.dll": b"1"}), app.dest)
    write_tree(app.dest, {"films/a": b"1", "notes": b"1"})
    await app.deploy()
    assert app.calls() == []
    (warning,) = app.warnings
    assert "they stay: '/films/', '/notes';" in warning
    assert (app.folder / "etc/apps/show/build").read_text().startswith("build ")
    app.build({})
    await app.deploy()
    assert (set(files_in(app.dest)), app.warnings) == ({"start", "films/a", "notes"}, [])


async def test_folder_of_release_0_5_is_taken_over_without_a_loss(app):
    def digest(text):
        return hashlib.sha256(ascii(text).encode()).hexdigest()[:16]

    old = {"start": b"old", "gone/old.dll": b"1", "scores": b"0", "settings": b"0"}
    write_tree(app.dest, old)
    # That release chose the format like this. The stat of uutils 0.0.30 has no fraction here.
    mtime = "%.9Y" if b"." in subprocess.check_output(["stat", "-c%.9Z", "."]) else "%Y"
    stamps = subprocess.check_output(["stat", f"-c%s {mtime} %n", *old], cwd=app.dest, text=True)
    lines = "\n".join(map(digest, stamps.splitlines()))
    write_tree(app.folder / "etc", {f"{digest(str(app.dest))}.manifest": lines.encode()})
    write_tree(app.dest, {"scores": b"99", "settings": b"mine", "save": b"1"})
    app.build({"settings": b"1"})
    await app.deploy()
    assert read_tree(app.dest) == {"start": b"go", "settings": b"1", "scores": b"99", "save": b"1"}
    assert list(files_in(app.saved).values()) == [b"mine"]


async def test_content_that_came_first_is_not_taken_for_an_old_build(app):
    write_tree(app.folder / "content", {"film": b"1"})
    await app.deploy(src="content", build=False)
    app.build({})
    await app.deploy()
    assert (set(files_in(app.dest)), app.warnings) == ({"start", "film"}, [])


async def test_saved_keeps_the_first_and_the_last_three_copies_of_each_file(app):
    app.build({"data/log": b"", "calibration": b""})
    write_tree(app.saved, {f"2026120{day}-120000-ab12/data/log": b"0.5.0" for day in range(5)})
    await app.deploy()
    for day in range(7):
        write_tree(
            app.dest, {"data/log": b"%d" % day} | ({"calibration": b"c"} if day == 1 else {})
        )
        await app.deploy()
        assert ("in place of older copies" in app.warnings[0]) == (day > 3)
    assert sorted(files_in(app.saved).values()) == [b"0", *[b"0.5.0"] * 5, b"4", b"5", b"6", b"c"]
    assert all(any(path.iterdir()) for path in app.saved.rglob("*") if path.is_dir())


@pytest.mark.parametrize("is_set_up", [True, False])
async def test_mirror_saves_only_edits_and_outside_the_apps_folder(app, monkeypatch, is_set_up):
    if is_set_up:
        app.set_up("start")
    else:
        monkeypatch.setattr(records, "POSIX_APPS", str(app.folder))
    mirror = {"dest": f"{app.dest}/content", "build": False, "delete": True}
    app.build({"film": b"1", "list": b"1"})
    await app.deploy(**mirror)
    write_tree(app.dest, {"content/list": b"edit"})
    app.build({})
    await app.deploy(**mirror)
    assert files_in(app.dest) == {"content/start": b"go"}
    assert [files_in(folder) for folder in app.saved.iterdir()] == [{"content/list": b"edit"}]


async def test_failed_swap_releases_the_app_and_going_back_is_exact(app):
    app.build({"b": b"1"})
    await app.deploy()
    app.build({"a/new": b"2", "b": b"2", "z": b"2"})
    app.program("mv", 'case "$* " in */z\\ *) echo I/O error >&2; exit 1; esac; exec /bin/mv "$@"')
    with pytest.raises(ModuleError, match="I/O error"):
        await app.deploy()
    assert app.calls()[-2:] == ["hold", "release"]
    assert (app.dest / "a/new").exists()
    first = app.build({"b": b"1"})
    await app.deploy()
    assert (read_tree(app.dest), app.saved.exists()) == (read_tree(first), False)


async def test_damaged_manifest_loses_nothing(app):
    app.build({"old": b"1"})
    await app.deploy()
    (manifest,) = app.folder.glob("etc/*.gz")
    manifest.write_bytes(manifest.read_bytes()[:20])
    app.build({})
    await app.deploy()
    assert "they stay: '/old'" in app.warnings[0]
    assert (app.dest / "old").exists()


async def test_build_without_the_interpreters_script_is_refused(app):
    app.set_up("python3 -u ./show.py")
    app.build({"show.py": b"1"})
    await app.deploy()
    app.build({"top/show.py": b"2"})
    with pytest.raises(ModuleError, match=r"the new build has no \./show\.py"):
        await app.deploy()
    assert ((app.dest / "show.py").read_bytes(), app.calls()) == (b"1", ["hold", "renew"])
    app.set_up("python3 top/show.py")
    await app.deploy()


async def test_script_with_crlf_is_refused_before_the_swap(app):
    app.build({})
    await app.deploy()
    app.build({"start": b"#!/bin/sh\r\nexec show\r\n"})
    with pytest.raises(ModuleError, match="start has Windows line endings"):
        await app.deploy()
    assert ((app.dest / "start").read_bytes(), app.calls()) == (b"go", ["hold", "renew"])


@pytest.mark.full_for("archive")
@pytest.mark.parametrize("module", ["sync", "archive"])
async def test_links_arrive_change_and_go(app, module):
    async def deploy(build):
        source = build if module == "sync" else shutil.make_archive(build, "tar", build)
        await app.deploy(module, src=str(source))
        assert describe_tree(app.dest) == describe_tree(build)

    build = app.build({"lib/1/cli": b"1", "bin": None})
    (build / "bin/cli").symlink_to("../lib/1/cli")
    (build / "current").symlink_to("lib/1")
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", build / "venv"], check=True)
    await deploy(build)
    assert app.warnings == []
    subprocess.run([app.dest / "venv/bin/python", "-c", "import json"], check=True)
    build = app.build({"lib/2/cli": b"2", "bin/cli": b"2"})
    (build / "current").symlink_to("lib/2")
    await deploy(build)
    assert not app.saved.exists()


async def test_link_to_a_file_that_the_target_would_lack_becomes_a_copy(app):
    write_tree(app.folder, {"assets/film": b"film"})
    build = app.build({".git/annex/1": b"sound"})
    (build / "film").symlink_to("../assets/film")
    (build / "sound").symlink_to(".git/annex/1")
    await app.deploy()
    assert files_in(app.dest) == {"start": b"go", "film": b"film", "sound": b"sound"}
    assert not (app.dest / "film").is_symlink()


async def test_link_of_the_machine_is_kept_or_saved_but_never_followed(app):
    disk = write_tree(app.folder / "disk", {"film": b"1"})
    app.dest.mkdir()
    (app.dest / "media").symlink_to(disk)
    app.build({"media/film": b"sample", "media/new": b""})
    await app.deploy(keep=["/media/"])
    assert (app.dest / "media").is_symlink()
    await app.deploy()
    assert [link.readlink() for link in app.saved.glob("*/media")] == [disk]
    assert read_tree(disk) == {"film": b"1"}


async def test_excluded_files_are_left_to_another_task(app):
    app.build({"media/film": b"1", "a": b"0", "b": b"0"})
    await app.deploy()
    mine = {"a": b"1", "b": b"1"}
    write_tree(app.dest, mine | {"media/film": b"2"})
    app.build({"media/film": b"1", "a.pdb": b"", "a": b"0", "b": b"0"})
    await app.deploy(exclude=["*.pdb", "/media/"], keep=["a, /b"])
    assert app.warnings == []
    app.build({})
    await app.deploy()
    assert files_in(app.dest) == {"start": b"go", "media/film": b"2", **mine}


async def test_check_does_not_announce_the_removal_of_a_folder_with_saves(app):
    app.build({"saves": None, "empty": None})
    await app.deploy()
    write_tree(app.dest, {"saves/1": b"1"})
    app.build({})
    check = await app.bench.check("sync", src="build", build=True, **app.task)
    assert [change.path for change in check.changes] == [f"{app.dest}/empty"]


async def test_database_is_replaced_and_saved_together_with_its_journals(app):
    def query(file, sql):  # it ends like a killed app, which leaves the journal
        script = "import os, sqlite3, sys; "
        script += "db = sqlite3.connect(sys.argv[1], isolation_level=None); "
        script += "print([db.execute(it).fetchall() for it in sys.argv[2:]][-1]); os._exit(0)"
        return subprocess.check_output([sys.executable, "-uc", script, file, *sql.split(";")])

    query(app.build({}) / "v.db", "create table t(a); pragma journal_mode=wal")
    await app.deploy()
    query(app.dest / "v.db", "insert into t values (7)")
    query(app.build({}) / "v.db", "create table t(a); insert into t values (1)")
    await app.deploy()
    (saved,) = app.saved.glob("*/v.db")
    assert query(saved, "select * from t") == b"[(7,)]\n"
    assert query(app.dest / "v.db", "select * from t") == b"[(1,)]\n"


@pytest.mark.parametrize(
    ("module", "params", "comes_first"),
    [
        ("file", {"content": "own\n"}, False),
        ("file", {"content": "own\n"}, True),
        ("file_line", {"line": "own", "create": True}, True),
    ],
)
async def test_file_that_a_task_sets_beats_the_default_in_the_build(
    app, module, params, comes_first
):
    app.build({"settings": b"default"})
    app.dest.mkdir()
    own = {module: {"dest" if module == "file" else "path": f"{app.dest}/settings", **params}}
    build = {"sync": {**app.task, "src": "build", "build": True}}
    tasks = [own, build] if comes_first else [build, own]
    for status in "changed", "ok":
        results = await run_tasks(LocalTarget("here"), app.folder, *tasks)
        assert [result.status for result in results] == [status, status]
        assert files_in(app.dest) == {"start": b"go", "settings": b"own\n"}
    assert (app.calls().count("hold"), app.saved.exists()) == (1, False)

    app.build({"settings": b"new default", "start": b"go on"})
    await run_tasks(LocalTarget("here"), app.folder, *tasks)
    assert files_in(app.dest) == {"start": b"go on", "settings": b"own\n"}

    await app.deploy()  # without the other task
    assert files_in(app.dest)["settings"] == b"new default"
    assert [*files_in(app.saved).values()] == [b"own\n"]


async def test_first_deploy_does_not_warn_of_what_other_tasks_have_brought(app):
    app.build({"settings": b"default"})
    write_tree(app.folder, {"films/a": b"1"})
    tasks = [
        {"sync": {"src": "films", "dest": f"{app.dest}/films", "delete": True}},
        {"file": {"dest": f"{app.dest}/settings", "content": "own"}},
        {"sync": {**app.task, "src": "build", "build": True}},
    ]
    events = []
    await run_tasks(LocalTarget("here"), app.folder, *tasks, sink=events.append)
    assert files_in(app.dest).keys() == {"start", "settings", "films/a"}
    assert [event for event in events if getattr(event, "code", "")] == []


async def test_content_can_move_from_the_build_to_tasks_of_its_own(app):
    app.build({"films/a": b"1", "settings": b"1", "old": b""})
    await app.deploy()
    app.build({"films/.gitkeep": b""})
    write_tree(app.folder, {"films/a": b"1"})
    tasks = [
        {"sync": {"src": "films", "dest": f"{app.dest}/films", "delete": True}},
        {"file": {"dest": f"{app.dest}/settings", "content": "2"}},
        {"sync": {**app.task, "src": "build", "build": True}},
    ]
    for statuses in ("ok changed changed", "ok ok ok"):
        results = await run_tasks(LocalTarget("here"), app.folder, *tasks)
        assert [result.status for result in results] == statuses.split()
        assert files_in(app.dest) == {"start": b"go", "films/a": b"1", "settings": b"2"}


async def test_private_file_of_a_build_stays_private(app):
    build = app.build({".env": b"TOKEN=1"})
    modes = {".env": 0o600, "start": 0o644}
    for name, mode in modes.items():
        (build / name).chmod(mode)
    await app.deploy(owner=str(os.getuid()))
    assert {path.name: path.stat().st_mode & 0o777 for path in app.dest.iterdir()} == modes


async def test_private_file_of_a_build_warns_if_it_replaces_a_public_one(app):
    with tempfile.TemporaryDirectory(dir="/tmp") as public:  # no other account can enter tmp_path
        os.chmod(public, 0o755)
        app.program("preflight-app", "true")
        app.task["dest"] = f"{public}/show"
        app.build({".env": b"TOKEN="})
        await app.deploy(owner=str(os.getuid()))
        (app.build({".env": b"TOKEN=1"}) / ".env").chmod(0o600)
        assert not app.warnings
        await app.deploy(owner=str(os.getuid()))
        assert f"every account could read the copy in {public}/show: .env;" in str(app.warnings)


async def test_single_file_replaces_the_one_before(app):
    app.program("preflight-app", "true")
    for name in ("show-1.jar", "show-2.jar"):
        (app.folder / name).write_bytes(b"PK")
        await app.deploy(src=name)
        assert read_tree(app.dest) == {name: b"PK"}


async def test_files_that_come_and_go_do_not_fail_a_check(app):
    app.build({})
    await app.deploy()
    write_tree(app.dest, {"frame.tmp": b"", "photos/1": b""})
    vanish = f'case $* in *frame.tmp*) rm {app.dest}/frame.tmp;; esac; stat "$@"; code=$?'
    again = f'touch {app.dest}/frame.tmp; echo "$*" >>{app.folder}/listed; exit $code'
    app.program("stat", f"PATH={os.defpath}; {vanish}; {again}")
    await app.deploy()
    listed = (app.folder / "listed").read_text()
    assert ("frame.tmp" in listed, "photos/1" in listed) == (True, False)


@as_root
async def test_folder_goes_to_the_account_and_foreign_files_keep_their_owner(app):
    write_tree(
        app.dest,
        {"etc/show/machine.json": b"{}", "config/a": b"mine", "b": b"mine", "start": b"go"},
    )
    (app.dest / "private").mkdir(0o700)
    app.build({"config/a": b"", "config/new": b"", "b": b""})
    await app.deploy(owner="1234", keep=["/config/", "/b"])
    assert "use chown" in app.warnings[-1]
    paths = (app.dest, *app.dest.rglob("*"))
    assert {path.name for path in paths if path.stat().st_uid != 1234} == {
        "machine.json",
        "private",
    }


@as_root
async def test_setuid_helper_stays_so_but_the_app_cannot_pass_that_on(app):
    def setuid_root():
        files = {path.name: path.stat() for path in app.dest.iterdir()}
        return [name for name, it in files.items() if (it.st_uid, it.st_mode) == (0, 0o104755)]

    app.build({"sandbox": b"1"})
    await app.deploy(owner="1234")
    os.chown(app.dest / "sandbox", 0, 0)
    (app.dest / "sandbox").chmod(0o4755)
    for version in (b"1", b"2"):
        app.build({"sandbox": version})
        await app.deploy(owner="1234")
        assert setuid_root() == ["sandbox"]
    (app.dest / "sandbox").rename(app.dest / "start")
    await app.deploy(owner="1234")
    assert setuid_root() == []


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({"app": None}, "build needs app"),
        ({"delete": True}, "cannot be combined with delete"),
        ({"src": "biuld"}, "cannot read src 'biuld'"),
        ({"exclude": ["*"]}, "has no files"),
    ],
)
async def test_bad_input_changes_nothing(app, args, message):
    app.build({})
    with pytest.raises(ModuleError, match=message):
        await app.deploy(**args)
    assert not app.dest.exists()


async def test_edit_of_the_same_size_and_a_redirected_link_are_saved_beside_a_backup(app):
    (app.build({"settings": b"1", "old.dll": b"1"}) / "media").symlink_to("start")
    task = {**app.task, "src": "build", "build": True, "backup": True}
    await app.bench.apply("sync", **task)
    write_tree(app.dest, {"settings": b"2"})
    (app.dest / "media").unlink()
    (app.dest / "media").symlink_to("elsewhere")
    (app.dest / "own").symlink_to("start")
    app.build({})
    await app.bench.apply("sync", **task)
    (edits,) = app.saved.glob("001_*")
    assert sorted(os.listdir(edits)) == ["media", "settings"]
    assert [file.name for file in app.saved.glob("*Z/*")] == ["old.dll"]
    assert sorted(os.listdir(app.dest)) == ["own", "start"]


async def test_edited_file_stops_the_update_before_the_app_closes(app):
    app.build({"version": b"1", "saves[1].ini": b"0"})
    await app.deploy()
    before = files_in(write_tree(app.dest, {"saves[1].ini": b"14"})), app.calls()
    app.build({"version": b"2", "saves[1].ini": b"0"})
    build = {**app.task, "src": "build", "build": True}
    (result,) = await run_tasks(LocalTarget("here"), app.folder, {"sync": build})
    assert result.status == "failed"
    assert (files_in(app.dest), app.calls()) == before
    assert 'add keep: ["/saves[[]1].ini"]' in str(result)

    build["keep"] = ["/saves[[]1].ini"]
    await run_tasks(LocalTarget("here"), app.folder, {"sync": build})
    assert files_in(app.dest) == {"start": b"go", "version": b"2", "saves[1].ini": b"14"}


async def test_edit_that_the_app_makes_as_it_closes_can_stop_the_swap(app):
    app.build({"version": b"1", "scores": b"0"})
    await app.deploy()
    with (app.folder / "bin/preflight-app").open("a") as launcher:
        launcher.write(f'[ "$1" != hold ] || printf 14 >{app.dest}/scores\n')
    gate, earlier_calls = WarningGate(), app.calls()
    gate.policy = WarningPolicy({"app_edits_saved": "error"})
    app.bench.change_context(run=RunEnvironment(warning_gate=gate), on_warning=None)
    app.build({"version": b"2", "scores": b"0"})
    with pytest.raises(WarningError, match="would move to"):
        await app.deploy()
    assert files_in(app.dest).items() >= {"version": b"1", "scores": b"14"}.items()
    assert not app.saved.exists()
    assert app.calls() == [*earlier_calls, "hold", "release"]
