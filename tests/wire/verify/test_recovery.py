"""What ``plugin verify`` tells the run that follows an interruption."""

from __future__ import annotations

import json
from pathlib import Path

from preflight.plugins.verify.kit import InterruptPoint, Kit, Subject
from preflight.plugins.verify.scenarios.idempotence import record_baseline, recover
from tests.support.faulty_plugin import PARAMS, write_faulty_plugin


def test_only_the_calls_after_an_interrupted_apply_get_the_flag(tmp_path: Path) -> None:
    command = [str(write_faulty_plugin(tmp_path))]
    kit = Kit(Subject(command=command, name="demo", environment={}, params=PARAMS))
    record_baseline(kit)
    for method, expected in (("apply", [True, True, None]), ("check", [None, None, None])):
        with kit.ready() as conversation:
            recover(conversation, kit, InterruptPoint(method, 1))
        calls = [frame[2:] for frame in conversation.log.frames if '"args"' in frame]
        assert [json.loads(call)["params"].get("interrupted") for call in calls] == expected
