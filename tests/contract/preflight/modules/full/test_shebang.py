"""The expensive tests of ``../test_shebang.py``."""

from __future__ import annotations

import subprocess

import pytest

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
