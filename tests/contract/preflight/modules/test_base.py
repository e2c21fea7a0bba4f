"""The shared module base, exercised by a minimal module."""

import shlex

import pytest

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.module import VerificationError
from preflight.module_support.base import Applied, Diff, PosixModule, changed


class Setting(PosixModule):
    """Expects "on" in a file, and runs the test's script to achieve that."""

    def bind(self, args):
        return args

    def title(self, params):
        return "setting"

    def inspect_script(self, params, ctx):
        return f"cat {shlex.quote(str(ctx.folder))}/value"

    def parse(self, params, result):
        return result.text.strip() or "off"

    def diff(self, params, state):
        return Diff(changes=changed("value", state, "on"))

    async def change(self, params, state, diff, ctx):
        script = f"cd {shlex.quote(str(ctx.folder))}; {params['script']}"
        state = await self.run_change(script, params, ctx, error="cannot set", stream=True)
        return Applied(state=state, needs_reboot="reboot" in params)


async def test_verification_shares_the_round_trip_and_is_not_streamed(bench):
    await Setting().apply({"script": "echo on >value; printf done; exit 0"}, bench.ctx)
    assert (bench.target.exec_count, bench.lines) == (2, [("out", "done")])


async def test_failed_change_reports_its_own_error(bench):
    with pytest.raises(ModuleError, match="cannot set: disk full"):
        await Setting().apply({"script": "echo disk full >&2; false"}, bench.ctx)


async def test_change_that_needs_a_reboot_is_not_verified(bench):
    assert (
        "restart" in (await Setting().apply({"script": "true", "reboot": True}, bench.ctx)).message
    )


async def test_verification_error_hides_the_value_that_a_secret_replaces(bench):
    bench.change_context(mask=lambda text: text.replace("on", "***"))
    with pytest.raises(VerificationError) as caught:
        await Setting().apply({"script": "echo Canary >value"}, bench.ctx)
    assert "Canary" not in caught.value.message
    assert caught.value.changes == [
        Change(path="value", before="(old value hidden)", after="on", before_kind="hidden")
    ]
