"""A login that cannot keep a file's owner is told so, whatever replaces the file."""

import json
import os
import shutil

import pytest

from tests.support.become_fixtures import BecomeSandbox, become_skip_reason
from tests.support.command import PLUGINS, RunningCommand

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="needs root")


def test_every_write_warns_about_the_owner_that_it_could_not_keep(tmp_path):
    for folder in ("source", "folder", "unpacked"):
        (tmp_path / folder).mkdir()
    (tmp_path / "source/synced").write_text("new")
    (tmp_path / "film").write_bytes(bytes(5 << 20))
    shutil.make_archive(str(tmp_path / "packed"), "zip", tmp_path / "source")
    names = ("small", "large", "by-plugin", "folder/synced", "unpacked/synced")
    foreign = [tmp_path / name for name in names]
    for path in (*foreign, tmp_path / "own"):
        path.write_text("old")
    for path in foreign:
        os.chown(path, 4242, 4242)
        path.chmod(0o666)  # the owner keeps access, so nothing is refused
    tasks = [
        {"file": {"dest": f"{tmp_path}/small", "content": "new"}},
        {"file": {"dest": f"{tmp_path}/own", "content": "new"}},
        {"file": {"dest": f"{tmp_path}/large", "src": "film"}},
        {"module": "marker_file", "params": {"path": f"{tmp_path}/by-plugin", "content": "new"}},
        {"sync": {"dest": f"{tmp_path}/folder", "src": "source"}},
        {"archive": {"dest": f"{tmp_path}/unpacked", "src": "packed.zip"}},
    ]
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
    args = ["apply", "site.yml", "--output", "json", "--plugin-dir", str(PLUGINS)]
    with RunningCommand(tmp_path, args, before=["setpriv", "--bounding-set=-chown"]) as command:
        outcome = command.end()
    assert outcome.code == 0, outcome.out
    events = map(json.loads, outcome.out.splitlines())
    warnings = [event["summary"] for event in events if event["type"] == "diagnostic"]
    assert [text.partition(" belonged to 4242")[0] for text in warnings] == list(map(str, foreign))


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
