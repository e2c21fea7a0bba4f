"""A review of ``sync`` or ``archive`` stays valid when an earlier task creates a subfolder."""

import shutil

import pytest

from tests.support.site import Site


@pytest.fixture(params=[{"sync": {"src": "app"}}, {"archive": {"src": "app.zip"}}])
def site(tmp_path, request):
    site = Site(tmp_path)
    site.write("app/bin/run", "new")
    shutil.make_archive(str(tmp_path / "app"), "zip", tmp_path / "app")
    copy = {module: {**params, "dest": "out"} for module, params in request.param.items()}
    site.playbook({"file": {"dest": "out/bin/conf", "content": "x"}}, copy)
    site.run("check", "site.yml", "--save", "seen.json")
    return site


def test_file_that_appeared_in_the_folder_is_not_replaced(site):
    site.write("out/bin/run", "mine")
    site.run("apply", "--reviewed", "seen.json", code=3)
    assert site.read("out/bin/run") == "mine"
