"""The expensive tests of ``../test_calls.py``."""

import asyncio

import pytest

from preflight.errors import TargetError
from tests.e2e.windows.test_calls import pytestmark as pytestmark
from tests.support.processes import LineCollector
from tests.support.windows.scripts import COUNT, ECHO, assert_responds, script

SPECIAL_VALUES: dict[str, object] = {
    "quotes": "' \" ` ‘ ’ “ $(exit 1) ${x} %PATH% ^ & | <&>",
    "lines": ["first\nsecond\r\n\tthird", "😀 秘密 é", "\x00\x1b[2J"],
    "numbers": [0, -1, 2**40, 1.5, True, None],
    "nested": {"a": {"b": [[], {}, [[1]]]}},
}


async def test_params_arrive_unchanged(target):
    assert await target.call(ECHO, SPECIAL_VALUES) == {"params": SPECIAL_VALUES}


async def test_output_is_streamed_and_an_exception_becomes_the_error(target):
    watch = LineCollector()
    throws = script("throw", "'a'; 'b'; throw $Params.message")
    with pytest.raises(TargetError, match=r"^unknown plan 'é'"):
        await target.call(throws, {"message": "unknown plan 'é'"}, on_line=watch)
    assert watch.of("out") == ["a", "b"]
    await assert_responds(target)


async def test_output_of_a_program_keeps_its_order(target):
    watch = LineCollector()
    await target.call(script("native", "'before'; /bin/echo native; 'after'"), {}, on_line=watch)
    assert watch.of("out") == ["before", "native", "after"]


async def test_concurrent_calls_run_in_order(target):
    async with asyncio.TaskGroup() as group:
        calls = [group.create_task(target.call(COUNT, {})) for _time in range(8)]
    assert [call.result()["calls"] for call in calls] == list(range(1, 9))
