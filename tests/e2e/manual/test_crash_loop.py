"""The manual's health check for a crash loop, with real processes."""

import sys

import psutil
import pytest
import yaml

from tests.support.pages import blocks
from tests.support.site import Site

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs the pgrep of procps")


def health_of(folder, program, *, code):
    """Run the recipe once, for another program than mpv."""
    (recipe,) = (text for text in blocks("docs/guides/health.md", "yaml") if "--older" in text)
    (check,) = yaml.safe_load(recipe)["health"]
    check["shell"]["args"][-1] = program
    site = Site(folder)
    site.playbook(health=[check | {"retries": 0}])
    return site.run("health", "site.yml", code=code)


def test_a_long_running_process_is_healthy(tmp_path):
    first_process = psutil.Process(1).name()[:15]  # the kernel keeps 15 characters
    assert "health: healthy" in health_of(tmp_path, first_process, code=0)
