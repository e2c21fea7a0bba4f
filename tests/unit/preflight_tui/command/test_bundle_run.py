from types import SimpleNamespace

import pytest

from preflight.events import ItemFinished, TaskFinished, encode
from preflight.request import Request
from preflight_tui.command.shared.running.bundle_run import finish_bundle_run


@pytest.mark.parametrize("due", [True, False, None])
@pytest.mark.parametrize("kind", [TaskFinished, ItemFinished])
def test_change_that_needs_a_restart_ends_with_the_notice(tmp_path, capfd, kind, due):
    record = tmp_path / "events.ndjson"
    record.write_bytes(encode(kind(index=0, status="changed", needs_restart=due)))
    request = Request(playbook=tmp_path / "site.zip")
    finish_bundle_run(SimpleNamespace(request=request, unpacked=None, plans=[]), record)
    assert ("RESTART REQUIRED" in capfd.readouterr().err) == bool(due)
