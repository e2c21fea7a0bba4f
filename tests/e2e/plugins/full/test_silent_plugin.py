"""The expensive tests of ``../test_silent_plugin.py``."""

import json

from tests.e2e.plugins.test_silent_plugin import PARAMS
from tests.e2e.plugins.test_silent_plugin import site as site


def test_verify_names_the_script_that_got_an_empty_answer(site):
    output = site.run("plugin", "verify", "mute", "--params", '{"key": "k"}', code=1)
    assert "ValueError: bad k" in output
    assert "--answers" in output


def test_verify_masks_stderr_before_it_cuts_it(site):
    output = site.run("plugin", "verify", "mute", "--params", json.dumps(PARAMS), "--local", code=1)
    assert "ValueError: bad ******" in output
    assert "zebra" not in output
    assert "--answers" not in output
