"""Reports hold a slowly written line whole, while the running text still prints each piece."""

import pytest

from tests.support.command import preflight
from tests.support.probe_plugin import write


def until_recorded(text, times=1):
    """Return a command that waits for the engine to publish a piece of a line."""
    count = f"""cat .preflight/runs/*/events.ndjson | grep -c '"text":"{text}"'"""
    return f"until [ $({count}) -ge {times} ]; do sleep 0.02; done"


def script(times=1):
    return (
        f"printf 'lamp... '; {until_recorded('lamp... ', times)}; echo WORN; "
        f"printf 'reel 1'; {until_recorded('reel 1', times)}; printf '\\rreel 2\\n'; "
        "echo jammed >&2; exit 1"
    )


@pytest.fixture
def project(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    return tmp_path


def test_running_text_prints_each_piece(project):
    write(project, {"name": "Test", "shell": {"script": script()}})
    lines = preflight(project, "apply", "site.yml", "-v").out.splitlines()
    pieces = [line.partition("out    ")[2] for line in lines if "out    " in line]
    assert pieces == ["lamp... ", "WORN", "reel 1", "reel 2"]
