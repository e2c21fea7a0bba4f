"""Names of ``preflight.events`` that have moved are public API, and can still be imported."""

from importlib import import_module

import pytest

RELEASED = {
    "history": "RECORD_NAME History PastRun RecordReader create_run_folder list_runs read_run",
    "last_seen": "LastSeenRecorder Sighting last_seen_path read_last_seen",
    "debug_log": "configure hide is_enabled log_event mask",
    "escaping": "escape_controls",
    "types": "format_bytes",
}


@pytest.mark.parametrize("module", RELEASED)
def test_former_name_is_importable(module):
    assert set(RELEASED[module].split()) <= set(dir(import_module(f"preflight.events.{module}")))
