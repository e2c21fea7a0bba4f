"""The expensive tests of ``../test_path_notes.py``."""

import os
from pathlib import Path

import pytest

from preflight.errors import ModuleError
from tests.powershell.test_path_notes import pytestmark as pytestmark
from tests.support.content import FILM
from tests.support.content import web as web


async def test_existing_file_is_backed_up_and_a_new_url_replaces_it(bench, machine, web, tmp_path):
    video = tmp_path / "video"
    video.write_text("old")
    args = {"dest": str(video), "via": "controller"}
    result = await bench.apply("download", url=f"{web.url}/1", **args)
    saved = Path(result.message.partition(" days as ")[2])
    assert saved.match("AppData/Local/preflight-tui/replaced/*/video")
    assert (video.read_bytes(), list(tmp_path.glob("video*"))) == (FILM, [video])
    video.write_text("edited")
    await bench.converge("download", url=f"{web.url}/2", **args)
    assert (video.read_bytes(), saved.read_text()) == (FILM, "old")
    os.utime(saved.parent, (0, 0))
    await bench.apply("download", url=f"{web.url}/3", **args)
    assert not saved.parent.exists()


async def test_emptied_file_is_downloaded_again(bench, machine, web, tmp_path):
    video = tmp_path / "video"
    args = {"url": web.url, "dest": str(video), "via": "controller"}
    await bench.apply("download", **args)
    video.write_text("")
    await bench.converge("download", **args)
    assert video.read_bytes() == FILM


async def test_only_a_file_with_content_outlasts_a_busy_server(bench, machine, web, tmp_path):
    video = tmp_path / "video"
    args = {"url": f"{web.url}/busy", "dest": str(video), "via": "controller"}
    video.write_text("old")
    assert not (await bench.apply("download", **args)).changed
    video.write_text("")
    with pytest.raises(ModuleError, match="HTTP 503"):
        await bench.apply("download", **args)


@pytest.mark.parametrize("module", ["shell", "powershell"])
async def test_half_made_path_is_made_again(bench, machine, tmp_path, module):
    video = tmp_path / "video"
    args = {"creates": str(video), "env": {"VIDEO": str(video)}}
    with pytest.raises(ModuleError, match="exit code 3"):
        await bench.apply(module, script="Set-Content $env:VIDEO half; exit 3", **args)
    assert video.exists()
    await bench.converge(module, script="Set-Content $env:VIDEO whole", **args)
