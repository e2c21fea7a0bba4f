"""A build owns the files that it brought, on Windows too."""

import pytest

from preflight.errors import ModuleError
from tests.support.build_histories import check_history, files_in
from tests.support.folders import read_tree, write_tree
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

TASK = {"dest": "C:/Show", "app": "show"}


async def test_build_is_exact_and_nothing_else_is_changed_or_lost(bench, machine, tmp_path):
    calls = tmp_path / "calls"
    calls.touch()
    machine.install("preflight-app", f'echo "$1" >>{calls}')

    def restarts():
        return calls.read_text().count("hold")

    bench.change_context(ignored_warnings=["app_edits_saved"])
    await check_history(1, bench, tmp_path, machine.path("C:/Show"), TASK, restarts)


async def test_update_drops_old_files_saves_edits_and_spares_the_rest(bench, machine, tmp_path):
    machine.install("preflight-app", "true")
    task, dest = {**TASK, "build": True, "keep": ["/settings"]}, machine.path("C:/Show")
    defaults = {"scores": b"0", "settings": b"default"}
    write_tree(tmp_path / "first", {"start": b"1", "lib/old": b"1", **defaults})
    write_tree(tmp_path / "second", {"start": b"2", "new": b"2", **defaults})
    await bench.apply("sync", src="first", **task)
    own = {"settings": b"mine", "photo": b"visitor"}
    write_tree(dest, {"scores": b"9", **own})
    bench.change_context(ignored_warnings=["app_edits_saved"])
    await bench.apply("sync", src="second", **task)
    assert read_tree(dest) == {"start": b"2", "new": b"2", "scores": b"0", **own}
    (saved,) = dest.with_suffix(".saved").iterdir()
    assert files_in(saved) == {"scores": b"9"}


async def test_link_to_a_file_becomes_a_copy(bench, machine, tmp_path):
    machine.install("preflight-app", "true")
    build = write_tree(tmp_path / "build", {"lib/cli": b"1"})
    (build / "cli").symlink_to("lib/cli")
    await bench.converge("sync", src="build", build=True, **TASK)
    assert read_tree(machine.path("C:/Show")) == read_tree(build)
    assert not machine.path("C:/Show/cli").is_symlink()
    (build / "current").symlink_to("lib")
    with pytest.raises(ModuleError, match=r"cannot store the link .*current: exclude it"):
        await bench.check("sync", src="build", build=True, **TASK)
