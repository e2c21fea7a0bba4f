"""The expensive tests of ``../test_cms_failures.py``."""

import pytest

from tests.e2e.plugins.test_cms_failures import FILM, LIST, PLUGIN, project_with_plugin
from tests.support.cms import MAINTENANCE, TOKEN, publish, serve_cms
from tests.support.folders import read_tree, write_tree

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
