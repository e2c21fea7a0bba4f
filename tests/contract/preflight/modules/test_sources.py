"""Sources that would harm a target, and files that two tasks write."""

import pytest

from preflight.errors import ModuleError, SourceError, TargetError
from preflight.interfaces.effects import Effects, on_path
from preflight.interfaces.module import RunEnvironment
from preflight.interfaces.transfers import Transfers
from preflight.transfers.posix import PosixFolders
from preflight.warnings.policy import WarningPolicy
from tests.support.content import write_archive
from tests.support.folders import read_tree, write_tree
from tests.support.lfs import pointer_to
from tests.support.site import Site, sh


def pointer(size=2000):
    return pointer_to(b"-" * size)


def only_warn(bench, name):
    bench.ctx.run.warning_gate.policy = WarningPolicy({name: "warn"})


def copy_task(module, folder, files):
    src, dest = write_tree(folder / "src", files), folder / "out"
    if module == "file":
        return {"src": f"{src}/a.mp4", "dest": f"{dest}/a.mp4"}
    if module == "archive":
        src = write_archive(folder / "a.zip", files)
    return {"src": str(src), "dest": str(dest), "delete": True}


@pytest.mark.parametrize("module", ["sync", "archive", "file"])
def test_lfs_pointer_of_a_new_film_is_refused(tmp_path, module):
    site = Site(tmp_path)
    site.playbook({module: copy_task(module, tmp_path, {"a.mp4": pointer(), "list": b"a.mp4"})})
    assert "[lfs_pointer]" in site.apply(code=1)
    assert not (tmp_path / "out").exists()


async def test_lfs_pointer_as_a_renamed_film_or_as_the_archive(bench, tmp_path):
    write_tree(tmp_path / "out", {"v1.mp4": b"x" * 2000})
    task = copy_task("sync", tmp_path, {"v2.mp4": pointer()})
    for module, src in ("sync", "src"), ("archive", "src/v2.mp4"):
        with pytest.raises(SourceError, match="git lfs pull"):
            await bench.check(module, **task | {"src": src})


@pytest.mark.parametrize("module", ["sync", "file"])
async def test_copied_lfs_pointer_is_still_no_film(bench, tmp_path, module):
    only_warn(bench, "lfs_pointer")
    write_tree(tmp_path / "out", {"a.mp4": pointer()})
    check = await bench.check(module, **copy_task(module, tmp_path, {"a.mp4": pointer()}))
    assert not check.needs_change
    assert "git lfs pull" in str(bench.lines)


def test_refused_link_in_a_source_stops_no_command_on_the_target(tmp_path):
    site = Site(tmp_path)
    site.playbook({"sync": copy_task("sync", tmp_path, {"a": b"1"})})
    (tmp_path / "src/link").symlink_to(tmp_path)
    output = site.apply(code=1)
    assert "link to a folder" in " ".join(output.split())
    assert "stopped on the target" not in output


async def test_large_file_that_appears_during_an_upload_is_named(bench, tmp_path):
    task, put_parts = copy_task("sync", tmp_path, {"list": b"one"}), bench.target.put_parts

    async def put_during_an_export(folder, parts, *, become):
        write_tree(tmp_path / "src", {"list": b"two", "new.mp4": bytes(5_000_000)})
        await put_parts(folder, parts, become=become)

    bench.target.put_parts = put_during_an_export
    with pytest.raises(ModuleError, match=r"new\.mp4 appeared in .* during the upload"):
        await bench.apply("sync", **task)


def test_folder_warns_of_other_tasks_that_it_undoes(tmp_path):
    site, out = Site(tmp_path), tmp_path / "out"
    site.write("preflight.yml", "{}")
    names = ["early", "line", "triggered", "off", "seed"]
    write_tree(out, dict.fromkeys(names, b"old"))

    def write(name, **params):
        return {"file": {"dest": f"{out}/{name}", "content": "own", **params}}

    site.playbook(
        write("early"),
        sh("true") | {"name": "Trigger"},
        {"sync": copy_task("sync", tmp_path, dict.fromkeys(names, b"new")), "tags": ["app"]},
        {"file_line": {"path": f"{out}/line", "line": "a"}},
        write("triggered") | {"on_change": ["Trigger"]},
        write("off") | {"when": False},
        write("seed", create_only=True),
    )
    output = " ".join(site.run("apply", "site.yml", "--tags", "app").split())
    assert "add '/early', '/line', '/triggered' to exclude" in output
    assert read_tree(out) == dict.fromkeys(names, b"new")


@pytest.fixture
def script(tmp_path):
    write_tree(tmp_path, {"source": b"#!/bin/sh\n", "run": b"#!/bin/sh\n"})
    (tmp_path / "source").chmod(0o755)
    (tmp_path / "run").chmod(0o640)
    return tmp_path / "run"


@pytest.mark.parametrize("data", [b"#!/bin/sh\n", b"\x7fELF" * 20_000], ids=["same", "edited"])
async def test_single_file_becomes_executable_with_its_source(bench, script, data):
    script.with_name("source").write_bytes(data)
    change = (await bench.converge("file", src="source", dest=str(script))).changes[-1]
    assert (change.before, change.after, bench.lines) == ("0640", "0750", [])
    assert (script.stat().st_mode & 0o777, script.read_bytes()) == (0o750, data)


@pytest.mark.parametrize("obstacle", ["other task", "old review", "setuid"])
async def test_single_file_warns_if_it_cannot_become_executable(bench, script, obstacle):
    task = {"src": "source", "dest": str(script)}
    for params in {"mode": "0640"}, {"create_only": True}:
        assert not (await bench.check("file", **task, **params)).needs_change
    assert not bench.lines
    if obstacle == "other task":
        bench.change_context(
            run=RunEnvironment(planned_effects=lambda: [Effects(on_path("writes", str(script)))])
        )
    elif obstacle == "old review":
        bench.change_context(transfers=Transfers(has_old_review=True))
    else:
        script.chmod(0o4640)
    assert not (await bench.check("file", **task)).needs_change
    assert ("run chmod +x" in str(bench.lines)) == (obstacle != "other task")


async def test_check_expects_access_to_a_folder_that_is_yet_to_be_prepared(bench, monkeypatch):
    scan = PosixFolders.scan

    async def scan_without_access(*args, **options):
        tree = await scan(*args, **options)
        tree.writable = False
        return tree

    monkeypatch.setattr(PosixFolders, "scan", scan_without_access)
    task = copy_task("sync", bench.folder, {"a": b"1"})
    bench.change_context(unapplied=on_path("writes", "/elsewhere"))
    with pytest.raises(TargetError, match="Permission denied"):
        await bench.check("sync", **task)
    bench.change_context(unapplied=on_path("writes", task["dest"]))
    assert (await bench.check("sync", **task)).needs_change
