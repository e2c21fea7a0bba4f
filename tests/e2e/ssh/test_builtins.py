"""Built-in modules over a real SSH connection."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from preflight.control import RunControl
from preflight.events.bus import Bus
from preflight.interfaces.module import Module, TaskContext
from preflight.interfaces.review_gate import NO_REVIEW
from preflight.interfaces.target import Become, Target
from preflight.modules import BUILTINS
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import PASSWORD, sshd_skip_reason, sudo_skip_reason
from tests.support.waiting import default_timeout


@asynccontextmanager
async def context(target: Target, become: Become | None = None) -> AsyncGenerator[TaskContext]:
    bus = Bus("test")
    async with default_timeout(), RunControl(bus).scope("there/task") as scope:
        yield TaskContext(
            review=NO_REVIEW,
            target=target,
            task="task",
            scope=scope,
            emit=bus.emit,
            output=lambda stream, text: None,
            folder=Path("/"),
            become=become,
        )


async def converge(module: Module, ctx: TaskContext, **args: object) -> None:
    assert (await module.check(args, ctx)).needs_change
    await module.apply(args, ctx)
    again = await module.check(args, ctx)
    assert not again.needs_change, again


@pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")
async def test_arguments_and_variables_arrive_unchanged(servers: Servers, folder: Path) -> None:
    values = ["a\nb", "a\tb", "$HOME", "`id`", "$(id)", "it's", '"', "\\n", "*", "é"]
    async with ssh_target(servers.get()) as target, context(target) as ctx:
        args = ["-c", 'printf "%s|" "$A" "$@" >output', "sh", *values]
        params = {"cmd": "sh", "args": args, "env": {"A": "$1\n2"}, "working_dir": str(folder)}
        await BUILTINS["shell"].module.apply(params, ctx)
    assert (folder / "output").read_text(encoding="utf-8").split("|") == ["$1\n2", *values, ""]


@pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")
async def test_account_is_created_changed_and_removed_with_become(servers: Servers) -> None:
    server, user = servers.isolated(), BUILTINS["user"].module
    become = Become(password=PASSWORD)
    async with ssh_target(server, "asks") as target, context(target, become) as ctx:
        await converge(user, ctx, name="pfmade", password=PASSWORD[::-1], shell="/bin/sh")
        await converge(user, ctx, name="pfmade", password="another", home="/home/elsewhere")
        await converge(user, ctx, name="pfmade", ensure="absent", remove_home=True)
