"""Windows knows which URL a file came from, and which path a command has left unfinished."""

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
