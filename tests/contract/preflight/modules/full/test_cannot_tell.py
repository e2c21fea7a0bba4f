"""The expensive tests of ``../test_cannot_tell.py``."""

import os

import pytest

from preflight.errors import PreflightError
from preflight.interfaces.effects import CHANGES_ANYTHING
from tests.contract.preflight.modules.test_cannot_tell import INSPECTIONS, needs_sudo
from tests.contract.preflight.modules.test_cannot_tell import folder as folder
from tests.support.stub_programs import write_program


@needs_sudo
@pytest.mark.parametrize("unapplied", [(), (CHANGES_ANYTHING,)])
@pytest.mark.parametrize("name", ["closed/a", "closed/a/b", "link/a"])
async def test_path_in_a_closed_folder(bench, folder, name, unapplied):
    bench.change_context(unapplied=unapplied)
    for module, param, args in INSPECTIONS:
        with pytest.raises(PreflightError, match=r"cannot (inspect|tell).*Permission denied"):
            await bench.check(module, **args, **{param: str(folder / name)})


@pytest.mark.parametrize(
    ("tool", "code", "module", "args"),
    [
        ("getent", 1, "user", {"name": "root2", "ensure": "absent"}),
        ("getent", 1, "group", {"name": "root2", "ensure": "absent"}),
        ("dpkg-query", 2, "system_package", {"packages": [{"name": "a", "ensure": "absent"}]}),
    ],
)
async def test_tool_that_fails(bench, monkeypatch, tool, code, module, args):
    for name in (tool, "apt-get"):
        write_program(bench.folder / "bin" / name, f"exit {code}")
    monkeypatch.setenv("PATH", f"{bench.folder}/bin:{os.environ['PATH']}")
    with pytest.raises(PreflightError, match="cannot read"):
        await bench.check(module, **args)


@pytest.mark.parametrize("name", ["a", "a/b/c", "a/", "a//b", "[*]/a"])
async def test_missing_path_needs_no_process(bench, monkeypatch, name):
    write_program(bench.folder / "bin/ls", "exit 2")
    monkeypatch.setenv("PATH", f"{bench.folder}/bin:{os.environ['PATH']}")
    assert (await bench.check("shell", cmd="true", creates=f"{bench.folder}/{name}")).needs_change
