"""Run async tests and detect leaked children, descriptors and unhandled exceptions."""

from __future__ import annotations

import asyncio
import functools
import gc
import sys
from collections.abc import Callable, Coroutine
from contextlib import contextmanager, nullcontext
from typing import ParamSpec

from preflight.targets.local import guard
from tests.support.fake_plugin import children, open_fds

P = ParamSpec("P")


def in_loop(test: Callable[P, Coroutine[object, object, None]]) -> Callable[P, None]:
    """Wrap an async test so that it fails if it leaks anything."""

    @functools.wraps(test)
    def run(*args: P.args, **kwargs: P.kwargs) -> None:
        errors: list[str] = []

        async def watched() -> None:
            loop = asyncio.get_running_loop()
            loop.set_exception_handler(lambda _, context: errors.append(repr(context)))
            await test(*args, **kwargs)
            gc.collect()  # a future reports an unretrieved exception when it is collected

        guard.unregister(0)  # starts the guard, which lives as long as this process
        gc.collect()
        gc.freeze()  # so that collections examine only the objects of this test
        with _no_leaks() if sys.platform == "linux" else nullcontext():  # it reads /proc
            asyncio.run(watched())
        assert not errors, "\n".join(errors)

    return run


@contextmanager
def _no_leaks():
    before_fds, before_children = open_fds(), children()
    yield
    leaked = {fd: path for fd, path in open_fds().items() if fd not in before_fds}
    assert not leaked, f"left open: {leaked}"
    assert children() <= before_children, "a child is left, or a zombie"
