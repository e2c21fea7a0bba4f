"""The expensive tests of ``../test_become.py``."""

import asyncio

import pytest
from msgspec.structs import replace

from preflight.errors import TargetError
from tests.e2e.windows.test_become import RIGHTS, USER
from tests.e2e.windows.test_become import pytestmark as pytestmark
from tests.e2e.windows.test_become import scheduler as scheduler
from tests.e2e.windows.test_become import target as target
from tests.support.plugin_harness import PluginHarness, plugin_at
from tests.support.probe_plugin import write
from tests.support.processes import LineCollector
from tests.support.wine import wine as wine


async def test_files_programs_and_cancel_go_through_the_second_agent(target, scheduler):
    become, content = scheduler.account, bytes(range(256)) * 1200
    await target.put_file("C:\\f", content, become=become)
    assert scheduler["tasks"] == {}
    assert await target.get_file("C:\\f", become=become) == content

    watch, reports = LineCollector(), []
    script = "$env:STANDIN_ACCOUNT; Start-Sleep 300"
    running = asyncio.create_task(
        target.exec(script, on_line=watch, on_kill=reports.append, become=become)
    )
    await watch.wait(lambda seen: seen.of("out"))
    assert watch.of("out") == [f"{target.info.hostname}\\{USER}"]
    running.cancel()
    await asyncio.wait([running])
    assert [report.is_confirmed for report in reports] == [True]
    assert scheduler["log"] == ["grant", "register"]
    assert scheduler["rights"].startswith(f"{RIGHTS},*S-1-5-21-")


async def test_plugin_operations_go_through_the_second_agent(target, scheduler, tmp_path):
    write(tmp_path, declarations="supports_become = True")
    harness = PluginHarness(target=target)
    module = harness.module(plugin_at(tmp_path / "plugins/preflight-plugin-probe"))
    check = (
        "CheckResult(False, handle.run_command('$env:STANDIN_ACCOUNT').stdout.strip() + ' ' + "
        "kind(handle.get_file, 'C:/missing'))"
    )
    async with harness.open(), harness.control.scope("box/one") as scope:
        ctx = harness.context(scope)
        ctx = replace(ctx, become=scheduler.account)
        result = await module.check({"check": check}, ctx)
    assert result.message == f"{target.info.hostname}\\{USER} NotFound"


async def test_refuses_to_work_in_the_default_profile(target, scheduler, wine):
    scheduler.reset(profile="C:\\Users\\Default")
    with pytest.raises(TargetError, match="did not load the profile"):
        await target.put_file("C:\\unwritten", b"", become=scheduler.account)
    assert not (wine.drive_c / "unwritten").exists()
