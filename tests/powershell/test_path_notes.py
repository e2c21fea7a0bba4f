"""Windows knows which URL a file came from, and which path a command has left unfinished."""

import pytest

from preflight.errors import ModuleError
from tests.support.content import FILM, web
from tests.support.windows.targets import shares_powershell

__all__ = ["web"]

pytestmark = shares_powershell("powershell-modules")


async def test_existing_file_is_adopted_and_a_new_url_replaces_it(bench, machine, web, tmp_path):
    video = tmp_path / "video"
    video.write_text("old")
    args = {"dest": str(video), "via": "controller"}
    await bench.apply("download", url=f"{web.url}/1", **args)
    assert web.requests == []
    await bench.converge("download", url=f"{web.url}/2", **args)
    assert video.read_bytes() == FILM


@pytest.mark.parametrize("module", ["shell", "powershell"])
async def test_half_made_path_is_made_again(bench, machine, tmp_path, module):
    video = tmp_path / "video"
    args = {"creates": str(video), "env": {"VIDEO": str(video)}}
    with pytest.raises(ModuleError, match="exit code 3"):
        await bench.apply(module, script="Set-Content $env:VIDEO half; exit 3", **args)
    assert video.exists()
    await bench.converge(module, script="Set-Content $env:VIDEO whole", **args)
