"""The expensive tests of ``../test_powershell.py``."""

from __future__ import annotations

import asyncio

import pytest

from preflight.errors import ModuleError
from tests.contract.preflight.modules.test_powershell import log as log
from tests.contract.preflight.modules.test_powershell import script_folder
from tests.support.labs import require_lab
from tests.support.modules import Workbench
from tests.support.waiting import default_timeout


async def test_works_with_real_pwsh(bench: Workbench, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", str(require_lab("pwsh") / "powershell"), prepend=":")
    monkeypatch.setenv("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", "1")
    marker = bench.folder / "marker"
    check = f"'looking'; @{{ needs_change = -not (Test-Path '{marker}'); message = 'm' }}"
    script = f"New-Item '{marker}' | Out-Null; \"$($args[0])|$env:A\""
    first = await bench.check("powershell", script=script, check_script=check)
    assert (first.needs_change, first.message) == (True, "m")
    done = await bench.apply("powershell", script=script, args=["it's $x"], env={"A": "é"})
    assert done.message == "it's $x|é"
    assert not (await bench.check("powershell", script=script, check_script=check)).needs_change
    with pytest.raises(ModuleError, match="exit code 3"):
        await bench.apply("powershell", script="sh -c 'exit 3'")
    with pytest.raises(ModuleError, match="exit code 255"):
        await bench.apply("powershell", script="exit 256")


async def test_a_cancelled_script_leaves_nothing_behind(bench, log, long_grace):
    async with default_timeout(), asyncio.TaskGroup() as group:
        running = group.create_task(bench.apply("powershell", script="echo up; sleep 300"))
        await bench.wait_for_line("up")
        running.cancel()
    assert running.cancelled()
    assert not script_folder(log).exists()


async def test_option_with_a_url_stays_whole(
    bench: Workbench, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", str(require_lab("pwsh") / "powershell"), prepend=":")
    monkeypatch.setenv("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", "1")
    args = ["--url=http://host:80/a", "-Da=b", "c", "-Dx=C:/y"]
    done = await bench.apply("powershell", script="$args -join '|'", args=args)
    assert done.message == "|".join(args)


async def test_wrapped_error_is_reported_whole(
    bench: Workbench, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", str(require_lab("pwsh") / "powershell"), prepend=":")
    monkeypatch.setenv("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", "1")
    with pytest.raises(ModuleError, match=r"^The term 'Get-Nothing' is not recognized"):
        await bench.check("powershell", script="1", check_script="[bool](Get-Nothing)")


@pytest.mark.parametrize(("is_builtin", "cause"), [(False, "port in use"), (True, "bye")])
@pytest.mark.usefixtures("log")
async def test_only_a_users_script_is_searched_for_the_cause(
    bench: Workbench, monkeypatch: pytest.MonkeyPatch, is_builtin: bool, cause: str
) -> None:
    monkeypatch.setattr("preflight.modules.powershell.is_builtin_action", lambda _: is_builtin)
    with pytest.raises(ModuleError, match=rf"^{cause} \(the script ended with exit code 3\)$"):
        await bench.apply("powershell", script="echo port in use; echo bye >&2; exit 3")
