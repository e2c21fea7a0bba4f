"""The pictures of ``like`` are sources on the controller, on every route to a target."""

import asyncio
import shutil
import subprocess
from contextlib import chdir

import pytest
from PIL import Image

from preflight.plugins.discovery import PluginSearch
from preflight.records.gallery import Gallery
from preflight.run.sudo.messages import Nobody
from preflight.watch.refresh.messages import Done, Order, Orders
from preflight.watch.refresh.visits import Visits
from tests.support.site import Site
from tests.support.x11 import x_server

pytestmark = pytest.mark.xdist_group("screenshot")

DISPLAY = ":93"
LIKE = {"like": ["other.png", "{{ picture }}"], "display": DISPLAY, "frames": 1}


@pytest.fixture
def screen():
    with x_server(DISPLAY) as env:
        yield env


@pytest.fixture
def site(tmp_path, screen):
    """A project with a screenshot of the screen, and a picture of something else."""
    site = Site(tmp_path / "site")
    site.targets("here", "there")
    site.edit(
        "preflight.yml",
        '{"inventory"',
        f'{{"vars": {{"screenshot_display": "{DISPLAY}"}}, "inventory"',
    )
    site.run("screenshot", "-t", "here")
    shutil.copy(site.folder / ".preflight/screenshots/here.png", site.folder / "start.png")
    Image.new("RGB", (322, 200), "white").save(site.folder / "other.png")
    return site


async def capture_for_wall(name):
    replies = asyncio.Queue()
    visits = Visits(PluginSearch(), replies.put_nowait, Nobody)
    await visits.begin(Orders({0: Order(target=name, kind="picture")}, {}, {}))
    return await replies.get()


@pytest.mark.tier("full")
def test_a_bundle_and_a_worker_compare_with_the_picture(site, screen, tmp_path):
    site.playbook(
        {"debug": {"msg": "hello"}}, health=[{"screen": LIKE}], vars={"picture": "start.png"}
    )
    saved = site.folder / ".preflight/screenshots/here.png"
    saved.write_bytes(b"another task's reference")
    site.run("health", "site.yml", "--processes", "2")
    with chdir(site.folder):
        assert asyncio.run(capture_for_wall("here")) == Done(0)
    assert saved.read_bytes() == b"another task's reference"
    assert Gallery.of_project(site.folder).read()["there"].status == "ok"
    site.run("stage", "site.yml", "-t", "here", "--bundle-output-dir", str(tmp_path / "stick"))
    (bundle,) = (tmp_path / "stick").glob("*.zip")
    shutil.rmtree(site.folder)
    elsewhere = Site(tmp_path / "elsewhere")
    assert "healthy" in elsewhere.run("apply", "--bundle", str(bundle), "-t", "here")
    subprocess.run(
        ["xsetroot", "-mod", "8", "8", "-fg", "black", "-bg", "green"], env=screen, check=True
    )
    assert "the screen looked wrong" in elsewhere.run(
        "apply", "--bundle", str(bundle), "-t", "here", code=1
    )
    assert not Gallery.of_project(elsewhere.folder).read()


@pytest.mark.tier("full")
def test_a_reviewed_apply_reads_the_picture_and_the_status_notices_another(site):
    write = {"file": {"dest": "written-{{ target.name }}", "content": "1"}}
    site.targets("here")
    site.playbook(
        {"name": "Look", "screen": LIKE}, write, vars={"picture": "start.png"}, targets=["all"]
    )
    site.run("check", "site.yml", "--save", "seen")
    site.run("apply", "--reviewed", "seen")
    assert "1 up to date" in site.run("status")
    Image.new("RGB", (322, 200), "black").save(site.folder / "other.png")
    assert "a source file" in site.run("status")


def test_validation_finds_a_missing_picture(site):
    site.playbook(health=[{"screen": {"like": ["start.png", "gone.png"]}}])
    assert "like 'gone.png' was not found" in site.run("validate", "site.yml", code=2)
