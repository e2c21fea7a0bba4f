"""Plugins that share a name with a built-in module."""

from __future__ import annotations

import shutil
from pathlib import Path

from tests.support.command import PLUGINS, preflight

TASK = "tasks: [{{module: {0}, params: {{path: '{1}/made', content: new}}}}]\n"


def write_marker_plugin(folder: Path, name: str) -> None:
    (folder / "plugins").mkdir()
    (folder / "preflight.yml").touch()
    text = (PLUGINS / "preflight-plugin-marker_file").read_text()
    plugin = folder / "plugins" / f"preflight-plugin-{name}"
    plugin.write_text(text.replace("marker_file", name))
    plugin.chmod(0o755)
    shutil.copytree(
        PLUGINS / "preflight_sdk",
        folder / "plugins" / "preflight_sdk",
        ignore=shutil.ignore_patterns("__pycache__"),
    )
    (folder / "p.yml").write_text(TASK.format(name, folder))


def test_shorthand_key_of_an_overridden_builtin(tmp_path: Path) -> None:
    write_marker_plugin(tmp_path, "file_line")
    (tmp_path / "p.yml").write_text("tasks: [{file_line: {path: /x, line: y}}]\n")
    stderr = preflight(tmp_path, "validate", "p.yml").err
    assert "file_line is a plugin here: write 'module: file_line', or rename the plugin" in stderr


def test_original_builtin_names_are_reserved(tmp_path: Path) -> None:
    write_marker_plugin(tmp_path, "file")
    refused = preflight(tmp_path, "validate", "p.yml")
    assert (refused.code, "unknown key 'path'" in refused.err) == (2, True)
