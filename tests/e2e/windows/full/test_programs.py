"""The expensive tests of ``../test_programs.py``."""

import pytest

from preflight.errors import TargetError
from tests.e2e.windows.test_programs import one_transport
from tests.e2e.windows.test_programs import pytestmark as pytestmark
from tests.support.windows.machine import sh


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
