"""The expensive tests of ``../test_plugin_reach.py``."""

from __future__ import annotations

import json
from pathlib import Path

import msgspec

from preflight.events import PluginReady
from preflight_tui.views.plugins.plugin_text import detail_lines
from preflight_tui.views.plugins.processes import Plugins
from preflight_tui.views.text.parts import text_of
from tests.support.command import preflight
from tests.support.git_server import git_server

HOSTS = "inventory: {hosts: [{name: a, transport: local}]}\n"
PLUGIN = """\
#!/usr/bin/env python3
{file_doc}
from dataclasses import dataclass
from preflight_sdk import ApplyResult, CheckResult, serve

@dataclass
class Plugin:
    {member}
    name, version = {name!r}, "1"
    def check(self, ctx, args, handle): return CheckResult(False, "all is well")
    def apply(self, ctx, args, handle): return ApplyResult()

serve(Plugin)
"""
EDITOR = """\
#!/usr/bin/env python3
from preflight_sdk import FileEditor, serve
def editor(text: str) -> str:
    {member}
    return text
serve(FileEditor(editor, version="1"))
"""


def write_plugin(
    folder: Path, name: str, member: str = "", file_doc: str = "", text: str = PLUGIN
) -> None:
    path = folder / "plugins" / f"preflight-plugin-{name}"
    path.parent.mkdir(exist_ok=True)
    path.write_text(text.format(name=name, member=member, file_doc=file_doc))
    path.chmod(0o755)


def test_description_comes_from_a_docstring_or_the_schema(tmp_path: Path) -> None:
    write_plugin(tmp_path, "own", r'"Dims \x1b[2J lamps.\n\nMore."', '"Not this."')
    write_plugin(tmp_path, "in_file", file_doc='"From the file."')
    write_plugin(tmp_path, "schema", 'params_schema = {"description": "From it."}')
    write_plugin(tmp_path, "editor", '"Edits a file."', text=EDITOR)
    write_plugin(tmp_path, "silent")
    listed = json.loads(preflight(tmp_path, "plugin", "list", "--output", "json").out)
    assert {plugin["name"]: plugin["description"] for plugin in listed["plugins"]} == {
        "own": "Dims \x1b[2J lamps.",
        "in_file": "From the file.",
        "schema": "From it.",
        "editor": "Edits a file.",
        "silent": "",
    }
    for command in (["list"], ["info", "own"]):
        text = preflight(tmp_path, "plugin", *command).out
        assert ("lamps." in text, "\x1b" in text) == (True, False), text


def test_error_prints_the_entry_for_the_plugin_of_an_action(tmp_path: Path) -> None:
    project = tmp_path / "project"
    (project / "actions/show").mkdir(parents=True)
    (project / "preflight.yml").write_text(HOSTS)
    (project / "site.yml").write_text("tasks: [{uses: show}]")
    with git_server(tmp_path / "repositories") as server:
        server.commit("org/repo", {})
        write_plugin(server.root / "org/repo.git", "lamp")
        server.commit("org/repo", {}, "v1")
        server.configure(project / "home")
        source = f"{server.host}/org/repo/plugins@v1"
        action = {"plugins": {"lamp": source}, "tasks": [{"module": "lamp"}]}
        (project / "actions/show/action.yml").write_text(json.dumps(action))
        refused = preflight(project, "check", "site.yml")
        assert (refused.code, "the action show needs this plugin" in refused.err) == (2, True)
        assert not (project / "preflight.lock").exists()
        entry = refused.err.partition("add to preflight.yml: ")[2].splitlines()[0]
        (project / "preflight.yml").write_text(HOSTS + entry)
        checked = preflight(project, "check", "site.yml", "--output", "json")
        assert (checked.code, "all is well" in checked.out) == (0, True), checked


def test_pane_of_a_run_shows_the_description(tmp_path: Path) -> None:
    write_plugin(tmp_path, "lamp", '"Dims lamps."')
    events = preflight(tmp_path, "plugin", "run", "lamp", "--output", "json").out.splitlines()
    (line,) = [line for line in events if '"type":"plugin_ready"' in line]
    plugins = Plugins()
    plugins.ready(msgspec.json.decode(line, type=PluginReady))
    assert "Dims lamps." in text_of(detail_lines(plugins, "lamp", zone=None)[2])
