"""The expensive tests of ``../test_plugin_floods.py``."""

from __future__ import annotations

from pathlib import Path
from typing import cast

from tests.e2e.plugins.test_plugin_floods import apply


def test_every_line_of_a_flood_of_output_is_in_the_record(tmp_path: Path) -> None:
    flood = """
put(b"".join(b'{"jsonrpc":"2.0","method":"output","params":{"line":"%d"}}\\n' % n
             for n in range(100000)))
"""
    events, grown_mib = apply(tmp_path, flood)
    output = [event["lines"] for event in events if event["type"] == "task_output"]
    lines = [line["text"] for some in output for line in cast("list[dict[str, str]]", some)]
    assert lines == [str(number) for number in range(100_000)]
    assert grown_mib < 120
