"""``download``, ``archive``, ``symlink`` and ``authorized_key`` in reviews and bundles."""

from tests.support.content import web
from tests.support.secret_project import make_project
from tests.support.site import Site

__all__ = ["web"]


def test_secret_header_is_sent_but_not_recorded(tmp_path, web):
    site = Site(tmp_path)
    make_project(tmp_path, {"token": "open-sesame"})
    headers = {"Authorization": "Bearer {{ secret('token') }}"}
    site.playbook({"download": {"url": web.url, "dest": "film", "headers": headers}})
    assert "open-sesame" not in site.apply("--debug")
    assert web.requests[0]["Authorization"] == "Bearer open-sesame"
    assert not [
        path
        for path in tmp_path.rglob("*")
        if path.is_file() and b"open-sesame" in path.read_bytes()
    ]
