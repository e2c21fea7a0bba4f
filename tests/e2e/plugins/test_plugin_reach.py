"""A plugin's description, an action's plugin, the Node template and ``--become-user``."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.support.command import preflight


@pytest.mark.skipif(shutil.which("node") is None, reason="node is not installed")
def test_node_template_starts_under_its_name_and_overwrites_nothing(tmp_path: Path) -> None:
    new = "plugin", "new", "my-page", "--language", "node"
    assert preflight(tmp_path, *new).code == 0
    assert [path.name for path in (tmp_path / "plugins").iterdir()] == ["preflight-plugin-my-page"]
    info = preflight(tmp_path, "plugin", "info", "my-page")
    assert (info.code, "ready" in info.out) == (0, True), info
    again = preflight(tmp_path, *new)
    assert (again.code, "already exists" in again.err) == (2, True)


@pytest.mark.parametrize("command", ["run", "verify"])
def test_empty_become_user_is_refused(command: str, tmp_path: Path) -> None:
    refused = preflight(tmp_path, "plugin", command, "any", "--become-user", "")
    assert (refused.code, "--become-user is empty" in refused.err) == (2, True)
