"""The expensive tests of ``../test_screen_pictures.py``."""

import asyncio
import shutil
import subprocess
from contextlib import chdir

from PIL import Image

from preflight.plugins.discovery import PluginSearch
from preflight.records.gallery import Gallery
from preflight.run.sudo.messages import Nobody
from preflight.watch.refresh.messages import Done, Order, Orders
from preflight.watch.refresh.visits import Visits
from tests.e2e.rollouts.test_screen_pictures import DISPLAY
from tests.e2e.rollouts.test_screen_pictures import pytestmark as pytestmark
from tests.e2e.rollouts.test_screen_pictures import screen as screen
from tests.e2e.rollouts.test_screen_pictures import site as site
from tests.support.site import Site

LIKE = {"like": ["other.png", "{{ picture }}"], "display": DISPLAY, "frames": 1}


async def capture_for_wall(name):
    replies = asyncio.Queue()
    visits = Visits(PluginSearch(), replies.put_nowait, Nobody)
    await visits.begin(Orders({0: Order(target=name, kind="picture")}, {}, {}))
    return await replies.get()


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
