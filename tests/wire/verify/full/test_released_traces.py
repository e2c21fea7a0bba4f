"""The expensive tests of ``../test_released_traces.py``."""

import json
import re

import pytest

from preflight.plugins.extensions import BATCH, FOLDERS, HOST_CAPABILITIES
from preflight.plugins.verify.sdk_messages import REWORDED
from tests.wire.verify.test_released_traces import RELEASED, first_difference

ERRORS_PLUGIN = RELEASED / "preflight-plugin-errors"
ERRORS_TRACE = RELEASED / "cc43ba4-errors.ndjson"


@pytest.mark.parametrize("commit", ["c227aec", "cc43ba4"])
def test_unchanged_plugin_replays(commit):
    assert first_difference(RELEASED / f"{commit}.ndjson") is None


@pytest.mark.parametrize(
    ("offer", "result", "expected"),
    [
        ({}, {"capabilities": ["unused", *reversed(HOST_CAPABILITIES)]}, None),
        ({}, {"protocol_version": 5, "max_message_bytes": 2**30, "version": "0", "x": 1}, None),
        ({"capabilities": [*HOST_CAPABILITIES, FOLDERS]}, {}, "/result/capabilities/0"),
        ({}, {"capabilities": [BATCH]}, "/result/capabilities"),
        ({}, {"max_message_bytes": 8192}, "/result/max_message_bytes"),
        ({}, {"protocol_version": 9, "min_protocol_version": 9}, "/result/protocol_version"),
        ({}, {"params_schema": None}, "/result/params_schema"),
        ({}, {"name": "other"}, "/result/name"),
    ],
)
def test_only_negotiated_handshake_values_are_compared(tmp_path, offer, result, expected):
    lines = (RELEASED / "c227aec.ndjson").read_bytes().splitlines()
    header, request, response = map(json.loads, lines[:3])
    request["frame"]["params"].update(offer)
    response["frame"]["result"].update(result)
    trace = tmp_path / "wire.ndjson"
    trace.write_text("".join(json.dumps(entry) + "\n" for entry in (header, request, response)))
    assert first_difference(trace) == expected


@pytest.mark.parametrize("name", ["errors", "bad_type", "bad_key", "bad_value"])
def test_reworded_sdk_messages_replay(tmp_path, name):
    plugin = tmp_path / f"preflight-plugin-{name}"
    plugin.symlink_to(ERRORS_PLUGIN)
    assert first_difference(ERRORS_TRACE, plugin) is None


@pytest.mark.parametrize("pattern", REWORDED)
def test_every_rewording_occurs_in_a_trace(pattern):
    assert any(re.search(pattern, text) for text in ERRORS_TRACE.read_text().split('"'))


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("own reason", "other reason", "/result/error"),
        ("own text", "other text", "/result/message"),
        ("mistake: str", "mistake: str; size: int = 0", "/result/error"),
        ('["true"]', '("true",)', "/result/error"),
        ("gave this call up", "cancelled this call", "/params/script"),
    ],
)
def test_rewording_hides_no_change_in_the_plugin(tmp_path, old, new, expected):
    plugin = tmp_path / ERRORS_PLUGIN.name
    plugin.write_text(ERRORS_PLUGIN.read_text().replace(old, new))
    assert first_difference(ERRORS_TRACE, plugin) == expected


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [("", None), (", note: str = ''", "/result/params_schema/properties/note")],
)
def test_only_the_params_that_the_sdk_adds_to_an_editor_are_ignored(tmp_path, arguments, expected):
    plugin = tmp_path / "preflight-plugin-ini"
    plugin.write_text((RELEASED / plugin.name).read_text().replace("float)", f"float{arguments})"))
    assert first_difference(RELEASED / "5ddf4e9-ini.ndjson", plugin) == expected


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("", "", None),
        ("cannot install", "cannot remove", "/result/error"),
        ("{error}", "{str(error).replace('code 3', 'code 30')}", "/result/error"),
        ("{error}", "it failed", "/result/error"),
    ],
)
def test_only_the_exit_code_of_a_failed_command_is_compared(tmp_path, old, new, expected):
    plugin = tmp_path / "preflight-plugin-checked"
    plugin.write_text((RELEASED / plugin.name).read_text().replace(old, new))
    assert first_difference(RELEASED / "a2cfbba-checked.ndjson", plugin) == expected


@pytest.mark.parametrize(("code", "expected"), [(3, None), (4, "/result/error")])
def test_the_cause_of_a_failed_command_is_not_compared(tmp_path, code, expected):
    old = "the command ended with exit code 3: 10%"
    new = f"another cause (the command ended with exit code {code})"
    trace = tmp_path / "wire.ndjson"
    trace.write_text((RELEASED / "a2cfbba-checked.ndjson").read_text().replace(old, new))
    assert first_difference(trace, RELEASED / "preflight-plugin-checked") == expected
