"""Built-in modules over a real SSH connection."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from preflight.control import RunControl
from preflight.events.bus import Bus
from preflight.interfaces.module import TaskContext
from preflight.interfaces.review_gate import NO_REVIEW
from preflight.interfaces.target import Become, Target
from preflight.modules import BUILTINS
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import sshd_skip_reason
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


@pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")
async def test_arguments_and_variables_arrive_unchanged(servers: Servers, folder: Path) -> None:
    values = ["a\nb", "a\tb", "$HOME", "`id`", "$(id)", "it's", '"', "\\n", "*", "é"]
    async with ssh_target(servers.get()) as target, context(target) as ctx:
        args = ["-c", 'printf "%s|" "$A" "$@" >output', "sh", *values]
        params = {"cmd": "sh", "args": args, "env": {"A": "$1\n2"}, "working_dir": str(folder)}
        await BUILTINS["shell"].module.apply(params, ctx)
    assert (folder / "output").read_text(encoding="utf-8").split("|") == ["$1\n2", *values, ""]
