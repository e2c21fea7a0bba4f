"""Accounts, lost connections, the inventory and ``validate`` in the SDK's test helpers."""

import pytest

from preflight_sdk import (
    CheckResult,
    ConnectionLost,
    Context,
    Finding,
    Handle,
    HandleError,
    InvalidParams,
    Inventory,
    RunResult,
)
from preflight_sdk.testing import POSIX, FakeTarget, Harness


def harness_for(work, target=None, **options):
    class Plugin:
        supports_become = needs_inventory = True

        def check(self, ctx, args, handle):
            return CheckResult(False, str(work(ctx, handle)))

        def validate(self, ctx, args):
            raise InvalidParams(f"{args['dish']} on {ctx.inventory.name}: {[*ctx.unknown_params]}")

    return Harness(Plugin, target, **options)


@pytest.mark.parametrize(
    ("account", "expected"), [({}, "root"), ({"as_login": True}, ""), ({"as_user": "db"}, "db")]
)
def test_every_operation_takes_an_account(tmp_path, account, expected):
    (tmp_path / "file").touch()

    def work(ctx, handle):
        handle.run_command("id", **account)
        handle.run_cleanup("id", **account)
        handle.put_file("/a", b"", **account)
        handle.get_file("/a", **account)
        handle.get_optional_file("/a", **account)
        handle.compare("/b", tmp_path, **account)
        handle.copy("/b", tmp_path, **account)
        handle.put_folder("/c", tmp_path, **account)

    target = FakeTarget()
    target.on_run("id", RunResult())
    outcome = harness_for(work, target, become="root").check()
    assert (outcome.error, [op.become for op in outcome.ops]) == ("", [expected] * 8)


def test_an_older_host_gets_no_operation_that_it_would_run_as_the_wrong_account():
    handle = Handle(None, Context(become="root"), POSIX)
    for attempt in (lambda: handle.run_command("id", as_login=True), handle.reconnect):
        with pytest.raises(HandleError, match="upgrade preflight-tui"):
            attempt()


def test_reconnect_raises_while_the_target_is_offline_and_a_cancel_ends_its_wait():
    target = FakeTarget()
    target.is_offline = True
    outcome = harness_for(lambda ctx, handle: handle.reconnect(), target).check()
    assert isinstance(outcome.exception, ConnectionLost)
    waiting = harness_for(lambda ctx, handle: handle.reconnect(wait=600), target)
    assert waiting.check(cancel_at=1).cancelled


def test_the_harness_passes_the_inventory_and_calls_validate():
    harness = harness_for(lambda ctx, _: ctx.inventory.name, inventory=Inventory(name="lobby"))
    assert harness.check().result.message == "lobby"
    result = harness.validate({"dish": "soup"}, unknown_params=["size"])
    assert result.errors == (Finding("soup on lobby: ['size']"),)
