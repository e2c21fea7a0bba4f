"""A camera saves work on repeated pictures, without ever showing a wrong one."""

import asyncio

import pytest
from PIL import Image

from preflight.modules.capture.saving import save_picture
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project
from preflight.records.gallery import Gallery
from preflight.records.last_seen import LastSeenRecorder
from preflight.screenshots.collect import Camera


@pytest.fixture
def camera(tmp_path):
    gallery = Gallery.of_project(tmp_path, is_automatic=True)
    gallery.create()
    return Camera(gallery, retry_blocked=False)


async def test_an_unchanged_screen_is_saved_again_only_after_another_picture(tmp_path, camera):
    screen, gallery = tmp_path / "screen.png", camera.gallery
    host = Host(name="pc", transport="local", vars={"screenshot_display": str(screen)})

    async def take(colour):
        Image.new("RGB", (64, 64), colour).save(screen)
        await camera.take(Project(folder=tmp_path), host, LastSeenRecorder(None), 30)
        with Image.open(gallery.image_path("pc")) as image:
            assert "#" + bytes(image.getpixel((0, 0))).hex() == colour
        return gallery.image_path("pc").stat().st_ino

    first, version = await take("#ff0000"), gallery.version()
    assert await take("#ff0000") == first
    assert gallery.version() != version
    await take("#00ff00")
    for is_automatic in (True, False):
        other = Gallery.of_project(tmp_path, is_automatic=is_automatic)
        save_picture(other, "pc", Image.new("RGB", (64, 64)))
        await take("#00ff00")


async def test_a_slow_capture_gives_way_and_is_no_failure(tmp_path, camera, monkeypatch):
    monkeypatch.setattr(
        "preflight.screenshots.collect.capture", lambda *_, **__: asyncio.Event().wait()
    )
    await camera.take_if_quick(Project(folder=tmp_path), Host(name="pc"), None, 0.01)
    assert not camera.gallery.read()
