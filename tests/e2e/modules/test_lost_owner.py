"""A login that cannot keep a file's owner is told so, whatever replaces the file."""

import json
import os

import pytest

from tests.support.become_fixtures import BecomeSandbox, become_skip_reason

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="needs root")


@pytest.mark.skipif(bool(become_skip_reason()), reason=become_skip_reason() or "-")
def test_a_dry_run_warns_about_the_owner_that_an_apply_would_lose(tmp_path):
    sandbox = BecomeSandbox(tmp_path, "free")
    names = ("line", "download", "file", "same", "own")
    line, download, file, same, own = paths = [sandbox.folder / name for name in names]
    tasks = [
        {"file_line": {"path": str(line), "line": "new"}},
        {
            "download": {
                "dest": str(download),
                "url": "http://127.0.0.1:9/x",
                "checksum": "sha256:" + "0" * 64,
            }
        },
        {"file": {"dest": str(file), "content": "new"}},
        {"file": {"dest": str(same), "content": "old\n"}},
        {"file_line": {"path": str(own), "line": "new"}},
    ]
    for path in paths:
        path.write_text("old\n")
        path.chmod(0o666)
    sandbox.write(json.dumps({"tasks": tasks}))
    for path in paths[:-1]:
        os.chown(path, 0, 0)
    outcome = sandbox.run("check", "site.yml", "--output", "json")
    assert outcome.code == 0, outcome
    events = map(json.loads, outcome.out.splitlines())
    warnings = [event["summary"] for event in events if event["type"] == "diagnostic"]
    assert [text.partition(" belongs to root")[0] for text in warnings] == [*map(str, paths[:-2])]
