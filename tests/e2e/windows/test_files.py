"""File transfers over each transport."""

import io

import pytest

from preflight.errors import TargetError
from tests.support.streams import (
    MIB,
    wait_for_listing,
)
from tests.support.windows.scripts import assert_responds
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-agent")


async def test_failing_source_leaves_no_file(target, machine):
    class Broken(io.BytesIO):
        def read(self, size: int | None = -1, /) -> bytes:
            if self.tell() > MIB:
                raise OSError("the disk is gone")
            return super().read(size)

    with pytest.raises(TargetError, match="the disk is gone"):
        await target.put_file("C:/f", Broken(b"n" * (3 * MIB)))
    await wait_for_listing(machine.drive)
    await assert_responds(target)


@pytest.mark.full_except("local")
async def test_full_disk_on_the_controller_is_an_error(target):
    await target.put_file("C:/f", b"x" * 3_000_000)
    with open("/dev/full", "wb", buffering=0) as sink, pytest.raises(TargetError) as caught:
        await target.get_file("C:/f", into=sink)
    assert "No space left" in caught.value.message
    assert len(await target.get_file("C:/f")) == 3_000_000
