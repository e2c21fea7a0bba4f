"""The expensive tests of ``../test_lost_owner.py``."""

import json
import os
import shutil

from tests.e2e.modules.test_lost_owner import pytestmark as pytestmark
from tests.support.command import PLUGINS, RunningCommand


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
