"""The plugin of docs/plugins/cms-plugin.md keeps the players' films while its CMS fails."""

import re
import sys

import pytest

from tests.support.cms import MAINTENANCE, TOKEN, install_plugin, publish, serve_cms
from tests.support.folders import read_tree, write_tree
from tests.support.site import Site

PLUGIN = "plugins/preflight-plugin-cms"
LIST, FILM = "/playlist.json", "/42/film%20%231.mp4"
FAULTS = {
    "silent": (LIST, None, "timed out"),
    "empty-list": (LIST, ("application/json", b'{"version": 42, "films": []}'), "lists no videos"),
    "page-for-list": (LIST, ("text/html", b"Back soon"), "a playlist that is not JSON"),
    "page": (FILM, ("text/html", b"Back soon"), "sent no video"),
    "mislabelled-page": (FILM, ("video/mp4", b"\n<!DOCTYPE html>"), "sent no video"),
    "php-warning": (FILM, ("video/mp4", b"<br />\n<b>Warning</b>"), "sent no video"),
    "maintenance": (LIST, MAINTENANCE, "answered 503"),
    "bare-list": (LIST, ("application/json", b"[]"), "lists no videos"),
    "json": (FILM, ("application/json", b"[]"), "sent no video"),
    "empty-film": (FILM, ("video/mp4", b""), "sent no video"),
}


def project_with_plugin(tmp_path):
    site = Site(tmp_path)
    install_plugin(tmp_path)
    # Take urllib3 from the tests' Python, which saves the installation.
    site.write(PLUGIN, re.sub(r"(?s)# /// script.*?# ///\n", "", site.read(PLUGIN)))
    site.edit(PLUGIN, "/usr/bin/env python3", sys.executable)
    return site


def test_svg_is_no_error_page(tmp_path):
    site = project_with_plugin(tmp_path)
    with serve_cms(tmp_path / "cms") as cms:
        cms.answers[LIST] = ("application/json", b'{"version": 42, "films": ["logo.svg"]}')
        cms.answers["/42/logo.svg"] = ("image/svg+xml", b"<svg/>")
        site.playbook(
            {"module": "cms", "params": {"dest": str(tmp_path / "player")}},
            plugins={"cms": {"config": {"url": cms.url, "token": TOKEN}}},
        )
        site.apply()
    assert site.read("player/logo.svg") == "<svg/>"


@pytest.mark.full_except("page")
@pytest.mark.parametrize("fault", FAULTS)
def test_films_stay_until_the_cms_recovers(tmp_path, fault):
    path, answer, error = FAULTS[fault]
    site = project_with_plugin(tmp_path)
    films = read_tree(publish(tmp_path / "cms", films=2, megabytes=1))
    player = write_tree(tmp_path / "player", {"old.mp4": b"old"})
    with serve_cms(tmp_path / "cms") as cms:
        site.playbook(
            {"module": "cms", "params": {"dest": str(player)}},
            plugins={"cms": {"config": {"url": cms.url, "token": TOKEN}}},
        )
        original = site.read(PLUGIN)
        if answer is None:
            site.edit(PLUGIN, "timeout=30", "timeout=0.1")
        cms.answers[path] = answer
        assert error in site.apply(code=1)
        assert read_tree(player) == {"old.mp4": b"old"}

        if fault == "empty-list":  # the list comes back in two steps, with the same version
            cms.answers[LIST] = ("application/json", b'{"version": 42, "films": ["film #0.mp4"]}')
            site.apply()
        cms.answers.clear()
        site.write(PLUGIN, original)
        site.apply()
        assert read_tree(player) == films
