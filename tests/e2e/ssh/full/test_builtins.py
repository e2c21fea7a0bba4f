"""The expensive tests of ``../test_builtins.py``."""

from __future__ import annotations

import pytest

from preflight.interfaces.module import Module, TaskContext
from preflight.interfaces.target import Become
from preflight.modules import BUILTINS
from tests.e2e.ssh.test_builtins import context
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import PASSWORD, sudo_skip_reason


async def converge(module: Module, ctx: TaskContext, **args: object) -> None:
    assert (await module.check(args, ctx)).needs_change
    await module.apply(args, ctx)
    again = await module.check(args, ctx)
    assert not again.needs_change, again


@pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")
async def test_account_is_created_changed_and_removed_with_become(servers: Servers) -> None:
    server, user = servers.isolated(), BUILTINS["user"].module
    become = Become(password=PASSWORD)
    async with ssh_target(server, "asks") as target, context(target, become) as ctx:
        await converge(user, ctx, name="pfmade", password=PASSWORD[::-1], shell="/bin/sh")
        await converge(user, ctx, name="pfmade", password="another", home="/home/elsewhere")
        await converge(user, ctx, name="pfmade", ensure="absent", remove_home=True)
