"""Names and values that are not UTF-8 either work or produce a clear error."""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path

from tests.support.command import HEADLESS, environment
from tests.support.waiting import TIMEOUT_S

SITE = json.dumps(
    {"tasks": [{"name": "Say {{ vars.x }}", "shell": {"cmd": "true"}}], "vars": {"x": 1}}
)


def call(folder: bytes, *args: bytes) -> subprocess.CompletedProcess[bytes]:
    result = subprocess.run(
        [os.fsencode(HEADLESS), *args],
        cwd=folder,
        env=environment(Path(os.fsdecode(folder))),
        capture_output=True,
        timeout=TIMEOUT_S,
        check=False,
    )
    assert b"Traceback" not in result.stderr, result.stderr
    return result


def test_non_utf8_variable_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "site.yml").write_text(SITE)
    result = call(os.fsencode(tmp_path), b"apply", b"site.yml", b"-e", b"x=a\xffb")
    assert (result.returncode, result.stdout) == (2, b"")
    assert b"-e 'x=a\\udcffb' is not UTF-8" in result.stderr
