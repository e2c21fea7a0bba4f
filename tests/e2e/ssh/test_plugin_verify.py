"""``plugin verify`` on a machine of the inventory."""

from tests.support.command import preflight
from tests.support.probe_plugin import write


def test_become_is_refused_for_a_plugin_that_does_not_declare_it(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    write(tmp_path)
    outcome = preflight(tmp_path, "plugin", "verify", "probe", "--become")
    assert (outcome.code, "supports_become = True" in outcome.err) == (2, True), outcome
