"""Run the tables of docs/internals/designs.md: each command prints what its row says."""

import os
import re
import subprocess
import sys
from pathlib import Path

from tests.support.pages import ROOT, files

PAGE = "docs/internals/designs.md"
EXIT_CODES = {
    "a plugin's name must match its file name": 1,
    "variables are never sent to the plugin": 1,
    "preflight validates the params": 2,
    "you can set another size limit": 1,
}


def test_each_row_shows_its_topic(tmp_path):
    for name, text in files(PAGE):
        (tmp_path / name).write_text(text.replace("/tmp/", f"{tmp_path}/"))
    env = os.environ | {"PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
    tables = re.findall(r"(?s)look for \|\n.*?\n(.*?)\n\n", (ROOT / PAGE).read_text("utf-8"))
    assert len(tables) == 2
    for row in "\n".join(tables).splitlines():
        topic, command, expected = row.strip("| ").split(" | ")
        done = subprocess.run(
            ["sh", "-c", command.strip("`")], cwd=tmp_path, env=env, capture_output=True, text=True
        )
        output = done.stdout + done.stderr
        assert done.returncode == EXIT_CODES.get(topic, 0), f"{command}\n{output}"
        for text in expected.strip("`").split("`, `"):
            assert re.search(rf"(?<!\w){re.escape(text)}(?!\w)", output), f"{command}\n{output}"
