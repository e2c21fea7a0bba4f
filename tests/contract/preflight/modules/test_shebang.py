"""A ``script`` runs in the program that its ``#!`` line names."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from preflight.errors import ModuleError, NotStartedError
from preflight.modules.windows.shell import WindowsShell
from preflight.scripting.shebang import read_shebang
from tests.support.modules import Workbench
from tests.support.processes import kill_and_wait, sleepers, unique_duration
from tests.support.waiting import eventually


@pytest.mark.parametrize(
    ("line", "command"),
    [
        ("#!/bin/bash", "/bin/bash -e"),
        ("\n #! /usr/bin/env bash\r", "/usr/bin/env bash -e"),
        ("#!/bin/bash --norc +e -o pipefail", "/bin/bash --norc -e +e -o pipefail"),
        ("#!/bin/sh -", "/bin/sh -e -"),
        ("#!/usr/bin/env -S A='1' python3 -u", "/usr/bin/env A=1 python3 -u"),
        ("#!/usr/bin/env -u sh node", "/usr/bin/env -u sh node"),
        ("#!/bin/busybox ash", "/bin/busybox ash -e"),
        ("#!/usr/bin/fish", "/usr/bin/fish"),
        ("#!!! careful", None),
        ("cat >a <<END\n#!/bin/bash", None),
    ],
)
def test_command_of_a_line(line: str, command: str | None) -> None:
    shebang = read_shebang(f"{line}\nid\n")
    assert (shebang and " ".join(shebang.command())) == command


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


async def test_nohup_in_a_bash_script_keeps_a_program_that_undoes_it(bench: Workbench) -> None:
    seconds = unique_duration()
    script = f"#!/bin/bash\nnohup env --default-signal=HUP sleep {seconds} &>/dev/null &"
    try:
        await bench.apply("shell", script=script)
        await eventually(lambda: sleepers(seconds))  # it may still be nohup or env
        assert (bench.lines, len(sleepers(seconds))) == ([], 1)
    finally:
        kill_and_wait(*sleepers(seconds))


@pytest.mark.parametrize("line", ["#!/bin/sh", "#!/bin/bash"])
async def test_script_can_run_itself_again(bench: Workbench, line: str) -> None:
    await bench.apply("shell", script=f'{line}\n[ "$1" ] || exec "$0" again\necho "$1"')
    assert bench.lines == [("out", "again")]


@pytest.mark.parametrize(
    "words",
    [
        "A=x:${WORD}:${UNSET} PROGRAM",
        "-u WORD A=${WORD} PROGRAM",
        "A='${WORD}' PROGRAM ${WORD} ${UNSET} ${EMPTY} \"${UNSET}\"",
        r"""PROGRAM "it's ${WORD}" \${WORD} "\${WORD}" a\_b "a\_b" '\_' """,
        "${FOLDER}/show ${WORD}${WORD}",
    ],
)
async def test_variables_are_expanded_as_env_does_it(bench: Workbench, words: str) -> None:
    program, file = bench.folder / "show", bench.folder / "file"
    show = 'echo "A=$A"; while [ $# -gt 1 ]; do printf "[%s]\\n" "$1"; shift; done'
    program.write_text(f"#!/bin/sh\n{show}\n")
    file.write_text(f"#!/usr/bin/env -S {words.replace('PROGRAM', '${FOLDER}/show')}\n")
    program.chmod(0o755)
    file.chmod(0o755)
    env = {"WORD": "a  '$(b)' *", "EMPTY": "", "FOLDER": str(bench.folder)}
    await bench.apply("shell", script=file.read_text(), env=env)
    expected = subprocess.check_output([file], env=env, text=True)
    assert [text for _, text in bench.lines] == expected.splitlines()


async def test_expanded_value_is_no_argument_of_env(bench: Workbench) -> None:
    (env := bench.folder / "env").write_text('#!/bin/sh\necho "$A" "$1"\n')
    env.chmod(0o755)
    await bench.apply("shell", script=f"#!{env} -S A=${{WORD}} bash\n", env={"WORD": "secret"})
    assert bench.lines == [("out", "secret bash")]


async def test_missing_program_is_named_with_its_variable(bench: Workbench) -> None:
    with pytest.raises(NotStartedError, match=r"names \$\{HOME\}/no-such, which was not found"):
        await bench.apply("shell", script="#!/usr/bin/env -S ${HOME}/no-such\n")
