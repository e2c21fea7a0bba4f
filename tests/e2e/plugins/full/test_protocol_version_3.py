"""The expensive tests of ``../test_protocol_version_3.py``."""

import json

from tests.support.command import preflight
from tests.support.like_go import write_go_style_plugin

PLUGIN = "plugins/preflight-plugin-probe"


def verify(folder):
    params = json.dumps({"path": "/srv/a", "text": "x"})
    outcome = preflight(folder, "plugin", "verify", PLUGIN, "--params", params, "--output", "json")
    report = json.loads(outcome.out)
    failed = [each["id"] for each in report["requirements"] if each["status"] == "failed"]
    return report, failed


def test_verify_retries_if_the_plugin_answers_every_offer_with_version_3(tmp_path):
    write_go_style_plugin(tmp_path / "plugins", version=3)
    plugin = tmp_path / PLUGIN
    plugin.write_text(plugin.read_text().replace("not low <= VERSION <= high", "False"))
    assert verify(tmp_path)[1] == ["V2-HS-05"]  # only for accepting version 9


def test_an_unknown_version_fails_with_the_supported_range(tmp_path):
    write_go_style_plugin(tmp_path / "plugins", version=4)
    assert verify(tmp_path)[1] == ["V2-HS-01"]
    outcome = preflight(tmp_path, "plugin", "info", "probe")
    assert "preflight supports 2 to 3" in outcome.out + outcome.err


def test_verify_tests_as_much_as_with_version_2(tmp_path):
    write_go_style_plugin(tmp_path / "plugins", version=3)
    report, failed = verify(tmp_path)
    assert (report["passed"], failed) == (35, [])
    assert report["requirements"][0]["seen"] == "tested with version 3 of the protocol"
