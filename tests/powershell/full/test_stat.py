"""The expensive tests of ``../test_stat.py``."""

import hashlib
import os

from tests.powershell.test_stat import pytestmark as pytestmark


async def test_reports_files_folders_and_links(bench, machine):
    async def stat(name, **params):
        return (await bench.check("stat", path=f"C:\\{name}", **params)).state["stat"]

    film = machine.path(r"C:\film [ä].mp4")
    film.write_bytes(b"abc")
    os.utime(film, (1e9, 1e9))
    film.with_name("link").symlink_to(film)
    film.with_name("dangling").symlink_to("nowhere")
    film.with_name("folder").mkdir()
    missing = {"exists": False, "isreg": False, "isdir": False, "islnk": False}
    assert await stat(film.name) == missing | {
        "exists": True,
        "isreg": True,
        "size": 3,
        "mtime": 1e9,
    }
    linked = await stat("link", checksum=True)
    assert (linked["islnk"], linked["size"]) == (True, 3)
    assert linked["checksum"] == hashlib.sha256(b"abc").hexdigest()
    assert (await stat("folder", checksum=True))["isdir"]
    assert await stat("nothing") == await stat(r"no\thing") == missing
    assert await stat("dangling") == missing | {"islnk": True}
