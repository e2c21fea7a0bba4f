"""The pictures of ``like`` are sources on the controller, on every route to a target."""

import shutil

import pytest
from PIL import Image

from tests.support.site import Site
from tests.support.x11 import x_server

pytestmark = pytest.mark.xdist_group("screenshot")

DISPLAY = ":93"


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


def test_validation_finds_a_missing_picture(site):
    site.playbook(health=[{"screen": {"like": ["start.png", "gone.png"]}}])
    assert "like 'gone.png' was not found" in site.run("validate", "site.yml", code=2)
