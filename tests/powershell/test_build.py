"""A build owns the files that it brought, on Windows too."""

import pytest

from preflight.errors import ModuleError
from tests.support.build_histories import check_history
from tests.support.folders import read_tree, write_tree
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")

TASK = {"dest": "C:/Show", "app": "show"}


@pytest.mark.tier("full")
async def test_build_is_exact_and_nothing_else_is_changed_or_lost(bench, machine, tmp_path):
    calls = tmp_path / "calls"
    calls.touch()
    machine.install("preflight-app", f'echo "$1" >>{calls}')

    def restarts():
        return calls.read_text().count("hold")

    await check_history(1, bench, tmp_path, machine.path("C:/Show"), TASK, restarts)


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
