"""Batched scripts return the same results as individual ones."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path
from typing import cast

import pytest
from msgspec import structs

from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import SHARES_SHELL, ExecResult
from preflight.modules import BUILTINS
from preflight.run.task.check_batching import exec_batch, join_scripts

SUFFIX = 'x=`echo "it\'s"`\n' * 10 + 'echo "$p $x"\nexit $code\n'
SCRIPTS = [
    f"p='a b'; code=0\n{SUFFIX}",
    f"p='$HOME'; code=7\n{SUFFIX}",
    "printf '\\000\\001\\377\\n\\n'; echo wrong >&2; echo more >&2",
    "",
    "exec >&2; echo '\\036'; false",
    f"p=; code=3; cat; echo still\n{SUFFIX}",
    "printf 'no end'; p=left",
    'echo "${p-gone}"',
]


class Shell:
    """Runs scripts with ``sh`` on this machine."""

    def __init__(self, path: str | None = None) -> None:
        self._env = {"PATH": path} if path else None
        self.count = 0

    async def exec(self, script: str, **_: object) -> ExecResult:
        self.count += 1
        done = subprocess.run(
            ["/bin/sh", "-c", script],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            env=self._env,
            check=False,
        )
        return ExecResult(stdout=done.stdout, stderr=done.stderr, exit_code=done.returncode)


async def run_batch(shell: Shell) -> list[ExecResult] | None:
    return await exec_batch(cast("TaskContext", shell), SCRIPTS)


@pytest.mark.parametrize("scripts", [SCRIPTS, SCRIPTS[:4], SCRIPTS[4:]], ids=["all", "few", "rest"])
async def test_batched_results_match_individual_results(scripts: list[str]) -> None:
    shell = Shell()
    expected = [await shell.exec(script) for script in scripts]
    results = await exec_batch(cast("TaskContext", shell), scripts)
    assert shell.count == len(scripts) + 1
    assert results is not None
    for batched, individual in zip(results, expected, strict=True):
        assert batched.stdout == individual.stdout
        assert batched.exit_code == individual.exit_code
        assert batched.stderr == individual.stderr.rstrip(b"\n")


async def test_scripts_that_share_a_shell_keep_their_own_results() -> None:
    shared = ["cd /; echo a", "echo b; echo why >&2; exit 4", "echo c", "false", "echo c"]
    scripts = [*(SHARES_SHELL + script for script in shared), "pwd"]
    shell = Shell()
    results = await exec_batch(cast("TaskContext", shell), scripts)
    assert shell.count == 2
    assert results is not None
    assert [(result.text, result.error_text, result.exit_code) for result in results] == [
        ("a\n", "", 0),
        ("b\n", "why", 4),
        ("c\n", "", 0),
        ("", "", 1),
        ("c\n", "", 0),
        (f"{Path.cwd()}\n", "", 0),
    ]


async def test_batch_works_without_dd(tmp_path: Path) -> None:
    (tmp_path / "cat").symlink_to(cast("str", shutil.which("cat")))
    assert await run_batch(Shell(str(tmp_path))) == await run_batch(Shell())


class TruncatingShell(Shell):
    """A shell whose output is cut short."""

    async def exec(self, script: str, **_: object) -> ExecResult:
        result = await super().exec(script)
        return structs.replace(result, stdout=result.stdout.rpartition(b"\036")[0])


async def test_incomplete_batch_returns_no_results() -> None:
    assert await exec_batch(cast("TaskContext", TruncatingShell()), ["echo a", "echo b"]) is None


def test_common_script_suffix_is_sent_once() -> None:
    many = join_scripts(tuple(f"p={number}\n{SUFFIX}" for number in range(20)))
    assert many.count("exit $code") == 1


@pytest.mark.parametrize("guard", ["check_script", "check_file"])
def test_check_script_waits_for_its_turn_even_beside_creates(guard: str) -> None:
    is_batchable = BUILTINS["powershell"].requires.batchable
    assert is_batchable({"creates": "done"})
    assert not is_batchable({"creates": "done", guard: "sync.ps1"})
