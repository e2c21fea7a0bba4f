"""An answer that has travelled with a change serves only its own query, while it is new."""

from unittest import mock

import pytest

from preflight.interfaces.target import ExecResult, NextChecks
from tests.support.modules import workbench

QUERY, ANSWER = "cat settings", ExecResult(stdout=b"kiosk=yes")


async def answered() -> NextChecks:
    checks = NextChecks(mock.AsyncMock(return_value=QUERY))
    await checks.prepare()
    checks.fetch = mock.AsyncMock(return_value=ANSWER)
    return checks


async def test_answer_is_used_once():
    checks = await answered()
    assert [await checks.answer_to(QUERY) for _ in range(2)] == [ANSWER, None]


async def test_another_query_gets_no_answer():
    assert await (await answered()).answer_to("cat database") is None


@pytest.mark.parametrize("kind", ["script", "change", "upload"])
async def test_later_request_of_the_task_discards_the_answer(tmp_path, kind):
    checks = await answered()
    async with workbench(tmp_path) as bench:
        bench.change_context(next_checks=checks)
        if kind == "upload":
            await bench.ctx.put_file(str(tmp_path / "settings"), b"kiosk=no")
        else:
            await bench.ctx.exec("true", is_change=kind == "change")
    assert await checks.answer_to(QUERY) is None
