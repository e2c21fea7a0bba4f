"""The plugin of docs/plugins/cms-plugin.md keeps the players' films while its CMS fails."""

import re
import sys

from tests.support.cms import TOKEN, install_plugin, serve_cms
from tests.support.site import Site

PLUGIN = "plugins/preflight-plugin-cms"
LIST, FILM = "/playlist.json", "/42/film%20%231.mp4"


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
