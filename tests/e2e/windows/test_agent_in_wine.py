"""Agent behaviour that depends on Windows handles, file locks and attributes."""

import io
import os

import pytest
import pytest_asyncio

from preflight.errors import TargetError
from preflight.interfaces.target import Script
from tests.support.windows.targets import shares_powershell
from tests.support.wine import wine as wine

pytestmark = shares_powershell("wine-agent")


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def target(wine):
    async with wine.target() as target:
        yield target


async def call(target, code, **params):
    return await target.call(Script(name=code, text=f"param($Params)\n{code}"), params)


async def test_a_timestamp_param_stays_text(target):
    text = "2026-01-02T03:04:05+02:00"
    assert await call(target, 'Send-PreflightResult @{ t = "$($Params.t)" }', t=text) == {"t": text}


async def test_upload_fails_if_the_source_changes(target, wine, tmp_path):
    class RewrittenFile(io.FileIO):
        def read(self, size):
            if self.tell() > 1_000_000:
                os.pwrite(self.fileno(), b"edited", 0)
            return super().read(size)

    (tmp_path / "source").write_bytes(bytes(2_000_000))
    os.utime(tmp_path / "source", (0, 0))
    await target.put_file("C:\\changing\\f", b"old")
    with (
        RewrittenFile(tmp_path / "source", "r+") as source,
        pytest.raises(TargetError, match="changed while it was sent"),
    ):
        await target.put_file("C:\\changing\\f", source)
    assert [path.read_bytes() for path in (wine.drive_c / "changing").iterdir()] == [b"old"]
