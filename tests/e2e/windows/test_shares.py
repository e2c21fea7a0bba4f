"""Copying from a share that has its own account."""

from preflight.project.playbook.expansion import merge_become
from tests.support.site import Site, sh

SHARE, PASSWORD = r"\\nas\builds", "grün-$x-7"


def test_another_user_does_not_inherit_the_share():
    assert merge_become({"share": SHARE, "user": "builds"}, {"user": "kiosk"}) == {"user": "kiosk"}


def test_linux_refuses_a_share(tmp_path):
    site = Site(tmp_path)
    site.playbook(sh("true") | {"become": {"share": SHARE, "user": "root", "password": PASSWORD}})
    assert "become.share needs a Windows target" in site.apply(code=1)
