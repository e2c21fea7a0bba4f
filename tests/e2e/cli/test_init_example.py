"""``init --example``."""

from tests.support.command import preflight


def test_existing_project_is_left_alone(tmp_path):
    (tmp_path / "preflight.yml").write_text("project: mine\n")
    done = preflight(tmp_path, "init", "--example")
    assert done.code == 2
    assert "name a new folder" in done.err
    assert not (tmp_path / "site.yml").exists()
