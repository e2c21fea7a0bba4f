"""The expensive tests of ``../test_programs.py``."""

import asyncio
from typing import cast

import pytest

from preflight.errors import TargetError
from preflight.events import Stream
from preflight.templating.references import KNOWN_KEYS
from tests.e2e.windows.test_programs import one_transport
from tests.e2e.windows.test_programs import pytestmark as pytestmark
from tests.support.processes import LineCollector
from tests.support.windows.machine import sh
from tests.support.windows.scripts import assert_responds


@one_transport
async def test_only_errors_go_to_stderr(target):
    result = await target.exec("Write-Warning 'careful'; Write-Error ('b' + 'ad'); 'good'")
    assert result.exit_code == 0
    assert "good" in result.text
    assert "bad" not in result.text
    assert "bad" in result.error_text


@one_transport
async def test_scripts_do_not_share_process_state(target):
    text = """
        "$left|$env:LEFT|$ErrorActionPreference|$PWD"; $none.none
        $global:left = $env:LEFT = 1; $global:ErrorActionPreference = 'Stop'
        Set-StrictMode -Version 2; Set-Location /
    """
    assert await target.exec(text) == await target.exec(text)


async def test_stdin_and_environment_arrive_unchanged(target):
    data = bytes(range(256)) * 500
    value = 'it\'s "$HOME" `id` \\ é 秘密 ‘’\nsecond line\t*'
    assert (await target.exec(sh("cat"), stdin=data)).stdout == data
    result = await target.exec(sh('printf %s "$A_b1"'), env={"A_b1": value})
    assert result.text == value
    with pytest.raises(TargetError, match="NUL"):
        await target.exec("'a\0b'")


async def test_facts_have_the_same_shape_as_on_posix(target):
    assert target.info.runtime_kind == "windows-powershell"
    assert (target.info.family, target.info.arch) == ("windows", "amd64")
    facts = await target.facts()
    shape = {
        name: dict.fromkeys(cast("dict[str, object]", fact))
        if name in ("os", "memory", "machine")
        else None
        for name, fact in facts.items()
    }
    assert {**shape, "own": None} == KNOWN_KEYS["facts"]
    assert facts["machine"] == {"vendor": "Contoso", "model": "Player 3", "serial": "A1"}
    assert facts["cpus"] > 0
    assert facts["env"]["PATH"]


async def test_returns_streams_and_exit_code(target):
    text = "'grüße'\n[Console]::Error.WriteLine('bad')\nexit 255"
    result = await target.exec(text)
    assert (result.text, result.stderr, result.exit_code) == ("grüße\n", b"bad\n", 255)


@one_transport
@pytest.mark.parametrize(
    ("text", "exit_code", "error"),
    [
        ("[Environment]::Exit(3)", 3, ""),
        ("Stop-Process -Id $PID", 137, ""),
        ("throw 'no such plan'", 1, "no such plan"),
        ("'before'\nwhile [ x", 1, "while"),
        ("$ErrorActionPreference = 'Stop'; Read-Host Name", 1, "NonInteractive"),
        (sh("read line || exit 5"), 5, ""),
    ],
)
async def test_failing_script_does_not_end_the_session(target, text, exit_code, error):
    result = await target.exec(text)
    assert (result.exit_code, result.text) == (exit_code, "")
    assert error in result.error_text
    await assert_responds(target)


async def test_large_output_is_complete(target):
    line = "x" * 1023
    script = f"i=0; while [ $i -lt 2048 ]; do echo {line}; echo {line} >&2; i=$((i+1)); done"
    watch = LineCollector()
    result = await target.exec(sh(script), on_line=watch, keep_bytes=4 << 20)
    assert len(result.stdout) == len(result.stderr) == 2 << 20
    assert len(watch.of("out")) == len(watch.of("err")) == 2048


async def test_split_character_and_unterminated_last_line(target):
    watch = LineCollector()
    script = r"printf '\360\237'; sleep 0.05; printf '\230\200\n'; printf 'last é'"
    result = await target.exec(sh(script), on_line=watch)
    assert result.text == "😀\nlast é"
    assert watch.of("out") == ["😀", "last é"]


async def test_output_is_live(target, machine):
    """The script only finishes after its first line has arrived."""
    go = machine.drive / "go"
    seen: list[str] = []

    def on_line(_stream: Stream, text: str) -> None:
        seen.append(text)
        go.touch()

    script = f"echo ready; while [ ! -e '{go}' ]; do sleep 0.02; done; echo done"
    await target.exec(sh(script), on_line=on_line)
    assert seen == ["ready", "done"]


async def test_long_script_reads_utf8_from_stdin(target):
    text = "#" * 300_000 + "\n[Console]::In.ReadToEnd(); exit 7"
    result = await target.exec(text, stdin="grüße".encode())
    assert (result.text, result.exit_code) == ("grüße\n", 7)


async def test_output_cannot_forge_a_frame(target):
    forged = "~0123456789abcdef 9 1 exit e30=;\n"
    script = f"printf '{forged}'; i=0; while [ $i -lt 10000 ]; do echo '~'; i=$((i+1)); done"
    result = await target.exec(sh(script + "; exit 4"))
    assert result.exit_code == 4
    assert result.text == forged + "~\n" * 10_000


@one_transport
async def test_scripts_run_concurrently(target, machine):
    """Each script waits for the other, so in sequence they would never finish."""
    names = "ab"
    all_started = " && ".join(f"[ -e {machine.drive}/{name} ]" for name in names)
    async with asyncio.TaskGroup() as group:
        for name in names:
            wait = f"touch {machine.drive}/{name}; until {all_started}; do sleep 0.01; done"
            group.create_task(target.exec(sh(wait)))
