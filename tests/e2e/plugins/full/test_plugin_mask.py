"""The expensive tests of ``../test_plugin_mask.py``."""

import json

from tests.e2e.plugins.test_plugin_mask import HIDDEN, MASK, assert_nowhere, project
from tests.support.command import preflight


def test_the_report_of_verify_masks_it(tmp_path):
    folder = project(tmp_path)
    params = json.dumps({"check": f"self.obtain(handle) and {{}}[{HIDDEN}]"})
    outcome = preflight(folder, "plugin", "verify", "probe", "--params", params, "--output", "json")
    assert MASK in outcome.out
    assert_nowhere(folder, outcome)
