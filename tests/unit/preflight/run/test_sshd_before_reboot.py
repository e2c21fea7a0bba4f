"""A reboot loads sshd's configuration. The labs that run sshd cannot be rebooted."""

from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from preflight.events import Change
from preflight.interfaces.resources import REBOOT_SUBJECT
from preflight.run.task.sshd_judge import SshdJudge, TaskJudge


@pytest.mark.parametrize(("subject", "expected"), [(REBOOT_SUBJECT, ["lockout"]), ("/a", [])])
async def test_the_guard_is_asked_before_a_reboot(subject, expected):
    judge, warnings = SshdJudge(), []
    judge.guard.before_load = AsyncMock(return_value=["lockout"])
    task = TaskJudge(judge, SimpleNamespace(on_change=()))
    changes = [Change(path=subject, before="a", after="b")]
    task.item_queued(SimpleNamespace(changes=changes, resources=()))
    await task.before_apply(SimpleNamespace(warn=warnings.append))
    assert warnings == expected
