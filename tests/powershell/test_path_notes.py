"""Windows knows which URL a file came from, and which path a command has left unfinished."""

import pytest

from preflight.errors import PreflightError
from tests.support.content import web
from tests.support.windows.targets import shares_powershell

__all__ = ["web"]

pytestmark = shares_powershell("powershell-modules")


@pytest.mark.parametrize("via", ["target", "controller"])
async def test_empty_answer_keeps_the_old_file(bench, machine, web, tmp_path, via):
    video = tmp_path / "video"
    video.write_text("old")
    with pytest.raises(PreflightError, match="sent an empty file"):
        await bench.apply("download", url=f"{web.url}/empty", dest=str(video), via=via)
    assert video.read_text() == "old"
