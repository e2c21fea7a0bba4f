"""The expensive tests of ``../test_sources.py``."""

import subprocess
from random import Random

import pytest

from preflight.errors import SourceError, TargetUnreachable
from preflight.targets.posix.files import temporary_name
from tests.contract.preflight.modules.test_sources import copy_task, only_warn, pointer
from tests.support.folders import read_tree, write_tree
from tests.support.site import Site


@pytest.mark.parametrize("size", [5, 130, 70_000])
@pytest.mark.parametrize("module", ["sync", "archive", "file"])
async def test_lfs_pointer_never_replaces_a_real_file(bench, tmp_path, module, size):
    dest = write_tree(tmp_path / "out", {"a.mp4": b"x" * size})
    task = copy_task(module, tmp_path, {"a.mp4": pointer(), "new": b"1"})
    for run in bench.check, bench.apply:
        with pytest.raises(SourceError, match=r"a\.mp4.*git lfs pull"):
            await run(module, **task)
    assert read_tree(dest) == {"a.mp4": b"x" * size}


@pytest.mark.parametrize("module", ["sync", "archive", "file"])
async def test_lfs_pointer_elsewhere_is_copied_at_the_level_warn(bench, tmp_path, module):
    only_warn(bench, "lfs_pointer")
    prose = pointer() + b"\nThat is the format.\n"
    for data in pointer(), pointer(7).replace(b"\n", b"\r\n"), prose:
        bench.lines.clear()
        await bench.converge(module, **copy_task(module, tmp_path, {"a.mp4": data}))
        assert ("git lfs pull" in str(bench.lines)) == (data != prose)


@pytest.mark.parametrize("size", [0, 130, 5_000_000])
@pytest.mark.parametrize("line_end", [b"\n", b"\r\n"])
@pytest.mark.parametrize("module", ["sync", "file"])
async def test_lfs_pointer_stands_for_the_film_on_the_target(
    bench, tmp_path, module, size, line_end
):
    film = write_tree(tmp_path / "out", {"a.mp4": b"-" * size}) / "a.mp4"
    task = copy_task(module, tmp_path, {"a.mp4": pointer(size).replace(b"\n", line_end)})
    assert not (await bench.check(module, **task)).needs_change
    await bench.converge(module, **task, mode="0640")
    assert (film.stat().st_mode & 0o777, film.read_bytes()) == (0o640, b"-" * size)
    assert not bench.lines


async def test_lfs_pointer_renames_the_film_on_the_target(bench, tmp_path):
    dest = write_tree(tmp_path / "out", {"a.mp4": b"-" * 2000})
    check = await bench.converge("sync", **copy_task("sync", tmp_path, {"en/b.mp4": pointer()}))
    assert check.changes[0].moved_to == f"{dest}/en/b.mp4"
    assert read_tree(dest) == {"en": None, "en/b.mp4": b"-" * 2000}


@pytest.mark.parametrize(("module", "keep"), [("sync", {"keep": ["a.mp4"]}), ("file", {})])
async def test_kept_file_needs_no_lfs_content(bench, tmp_path, module, keep):
    write_tree(tmp_path / "out", {"a.mp4": b"the machine's own"})
    task = copy_task(module, tmp_path, {"a.mp4": pointer()}) | (keep or {"create_only": True})
    assert not (await bench.check(module, **task)).needs_change
    assert not bench.lines


async def test_upload_that_a_power_cut_interrupts_leaves_no_temporary_file(bench, tmp_path):
    picture = Random(0).randbytes(300_000)
    task, put_file = copy_task("file", tmp_path, {"a.mp4": picture}), bench.target.put_file

    async def put_until_the_cut(path, *_args, **_options):
        bench.target.put_file = put_file
        machine, _boot, namespace = bench.target._probe.pid_scope.split("-")
        write_tree(tmp_path / "out", {temporary_name(f"{machine}-0-{namespace}", 1): b"half"})
        raise TargetUnreachable("the power is off")

    bench.target.put_file = put_until_the_cut
    await bench.apply("file", **task)
    assert read_tree(tmp_path / "out") == {"a.mp4": picture}


@pytest.mark.parametrize("module", ["sync", "archive"])
async def test_a_placeholder_empties_a_folder_at_the_level_warn(bench, tmp_path, module):
    only_warn(bench, "folder_emptied")
    subprocess.run(["git", "init", "-q", tmp_path], check=True)
    film = write_tree(tmp_path / "out", {"film": b"1"}) / "film"
    await bench.converge(module, **copy_task(module, tmp_path, {".gitkeep": b""}))
    assert "only placeholders" in str(bench.lines)
    assert not film.exists()


@pytest.mark.parametrize("module", ["sync", "archive"])
def test_folder_leaves_a_file_to_the_later_task_that_writes_it(tmp_path, module):
    site, conf = Site(tmp_path), tmp_path / "out/conf"
    site.write("preflight.yml", "{}")
    task = copy_task(module, tmp_path, {"conf": b"default"})
    if module == "sync":
        task["mode"] = "0644"
    settings = {"dest": str(conf), "content": "own {{ facts.hostname }}", "mode": "0600"}
    site.playbook({module: task, "tags": ["app"]}, {"file": settings, "when": "1 == 1"})
    site.run("apply", "site.yml")
    assert "exclude" not in site.run("apply", "site.yml", "--tags", "app")
    assert conf.read_text().startswith("own ")
    site.run("check", "site.yml", "--exit-code")
