"""After a cancel, clean-up reaches the target and the work does not."""

from contextlib import ExitStack, suppress
from types import SimpleNamespace

import pytest

from preflight_sdk import NotFound
from preflight_sdk.testing import Harness


def raises(ctx, args, handle):
    with ExitStack() as stack:
        stack.callback(handle.put_file, "/clean", b"")
        ctx.cancel()
        handle.put_file("/work", b"")


def returns(ctx, args, handle):
    def unlock():
        handle.output("unlocking")
        handle.put_file("/clean", b"")

    try:
        ctx.cancel()
    finally:
        unlock()
    handle.put_file("/work", b"")


def swallows_the_cancel(ctx, args, handle):
    with suppress(BaseException):
        raises(ctx, args, handle)
    ctx.wait(1)
    handle.put_file("/work", b"")


def handles_another_error(ctx, args, handle):
    try:
        handle.get_file("/work")
    except NotFound:
        ctx.cancel()
        handle.put_file("/work", b"")
    finally:
        handle.put_file("/clean", b"")


@pytest.mark.parametrize("apply", [raises, returns, swallows_the_cancel, handles_another_error])
def test_only_cleanup_reaches_the_target(apply):
    harness = Harness(SimpleNamespace(name="x", version="1", apply=apply))
    assert harness.apply().cancelled
    assert list(harness.target.files) == ["/clean"]
