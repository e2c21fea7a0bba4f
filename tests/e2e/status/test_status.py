"""``init`` and ``status``, with real runs."""

from tests.support.command import preflight


def test_init_does_not_hide_a_misnamed_configuration(tmp_path):
    (tmp_path / "preflight.yaml").write_text("project: mine")
    outcome = preflight(tmp_path, "init")
    assert (outcome.code, (tmp_path / "preflight.yml").exists()) == (2, False)
    assert "rename it to preflight.yml" in outcome.err
