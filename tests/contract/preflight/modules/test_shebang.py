"""A ``script`` runs in the program that its ``#!`` line names."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from preflight.errors import ModuleError, NotStartedError
from preflight.modules.windows.shell import WindowsShell
from tests.support.modules import Workbench


async def test_bash_script_stops_at_the_first_failure(bench: Workbench) -> None:
    script = '#!/bin/bash\n[[ $1 == "a b" ]] && echo "grüße $A"\n(exit 3)\necho after'
    with pytest.raises(ModuleError, match="exit code 3"):
        await bench.apply("shell", script=script, args=["a b"], env={"A": "x"})
    assert bench.lines == [("out", "grüße x")]


async def test_script_is_private_and_temporary_and_has_no_input(bench: Workbench) -> None:
    script = f"""#!{sys.executable} -IS
import os, sys
print(__file__, oct(os.stat(os.path.dirname(__file__)).st_mode), os.getcwd(), [sys.stdin.read()])
"""
    await bench.apply("shell", script=script, working_dir=str(bench.folder))
    file, *rest = bench.lines[0][1].split()
    assert rest == ["0o40700", str(bench.folder), "['']"]
    assert not Path(file).parent.exists()


@pytest.mark.parametrize("line", ["#!/no/such/bash", "#!/usr/bin/env no-such-bash"])
async def test_missing_program_fails_the_task(bench: Workbench, line: str) -> None:
    with pytest.raises(NotStartedError, match=r"such.bash, which was not found.*remove the line"):
        await bench.apply("shell", script=f"{line}\ntouch {bench.folder}/ran")
    assert not (bench.folder / "ran").exists()


async def test_windows_refuses_any_program_but_powershell(bench: Workbench) -> None:
    with pytest.raises(ModuleError, match="on Windows a script runs in PowerShell"):
        await WindowsShell().check({"script": "#!/bin/sh\nrm a"}, bench.ctx)
    check = await WindowsShell().check({"script": "#!/usr/bin/env pwsh\nrm a"}, bench.ctx)
    assert check.needs_change


async def test_expanded_value_is_no_argument_of_env(bench: Workbench) -> None:
    (env := bench.folder / "env").write_text('#!/bin/sh\necho "$A" "$1"\n')
    env.chmod(0o755)
    await bench.apply("shell", script=f"#!{env} -S A=${{WORD}} bash\n", env={"WORD": "secret"})
    assert bench.lines == [("out", "secret bash")]


async def test_missing_program_is_named_with_its_variable(bench: Workbench) -> None:
    with pytest.raises(NotStartedError, match=r"names \$\{HOME\}/no-such, which was not found"):
        await bench.apply("shell", script="#!/usr/bin/env -S ${HOME}/no-such\n")
