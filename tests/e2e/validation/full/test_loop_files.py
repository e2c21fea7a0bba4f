"""The expensive tests of ``../test_loop_files.py``."""

from zipfile import ZipFile

from tests.e2e.validation.test_loop_files import loop
from tests.e2e.validation.test_loop_files import site as site


def test_state_status_reviews_and_bundles_cover_the_templates(site):
    site.write("b.j2", "{{ colour }} {{ ansible_system }}")
    site.playbook(loop(), vars={"colour": "red"})
    site.apply()
    assert site.read("out/1") in ("red Linux", "red Darwin")
    assert site.state_diff() == {}
    assert "up to date" in site.run("status")
    site.run("stage", "site.yml")
    with ZipFile(next(site.folder.rglob("*.zip"))) as bundle:
        assert any(name.endswith("b.j2") for name in bundle.namelist())
    site.edit("site.yml", "red", "blue")
    assert [*site.state_diff().values()] == [("changed", ["content_template"])]
    site.run("check", "site.yml", "--save", "review.json")
    site.edit("b.j2", "colour }}", "colour }}!")
    site.run("apply", "--reviewed", "review.json", code=3)
    assert site.read("out/1").startswith("red")
