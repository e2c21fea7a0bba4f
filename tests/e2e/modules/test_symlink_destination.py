"""A new link may lead nowhere, and its diff says so. A working link is not broken."""

import pytest

from tests.support.site import Site


@pytest.fixture
def site(tmp_path):
    (tmp_path / "out/releases/2.0").mkdir(parents=True)
    (tmp_path / "out/current").symlink_to("releases/2.0")
    (tmp_path / "project").mkdir()
    return Site(tmp_path / "project")


def link(site, to, path="current"):
    return {"symlink": {"path": f"{site.folder.parent}/out/{path}", "to": to}}


def test_file_is_not_replaced_by_a_link_that_leads_nowhere(site, tmp_path):
    (tmp_path / "out/conf").write_text("the only copy")
    site.playbook({"symlink": link(site, "missing", "conf")["symlink"] | {"force": True}})
    assert "[broken_link]" in site.apply(code=1)
    assert (tmp_path / "out/conf").read_text() == "the only copy"
