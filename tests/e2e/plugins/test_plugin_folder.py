"""A plugin has one process, in the project's folder, whichever release it was written for."""

import json

import pytest

from tests.support.command import preflight

# It reads optional settings, collects slides in several tasks, and publishes them in the last.
PLUGIN = """\
#!/usr/bin/env python3
import subprocess, tempfile
from pathlib import Path
from preflight_sdk import ApplyResult, CheckResult, serve
class Cms:
    name, version = "{name}", "1"
    params_schema = {{"type": "object", "properties": {properties}}}
    def start(self, ctx, info):
        settings = Path("cms.ini")
        self.slides = [settings.read_text() if settings.exists() else "fallback"]
    def check(self, ctx, args, handle):
        return CheckResult(True)
    def apply(self, ctx, args, handle):
        if "publish" in args:
            return ApplyResult(" ".join(self.slides))
        self.slides.append({slide})
        return ApplyResult()
serve(Cms)
"""
ALLOWED = {"ignore_warnings": ["plugin_path_undeclared"]}


def create(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))
        (folder / name).chmod(0o755)


def plugin(name, slide, properties=None):
    text = PLUGIN.format(name=name, slide=slide, properties=properties or {})
    return {f"plugins/preflight-plugin-{name}": text}


def tasks_of(name, *calls):
    return [{"module": name, "params": params} for params in (*calls, {"publish": True})]


@pytest.mark.parametrize("place", ["params", "loop", "config"])
def test_undeclared_source_of_an_uncertain_task_never_reaches_the_apply(tmp_path, place):
    params = {} if place == "config" else {"source": "videos"}
    task = {"module": "cms", "params": params, "ignore_errors": True}
    task |= {"for_each": [1, 2, 3]} if place == "loop" else {}
    config = {"source": "videos"} if place == "config" else {}
    playbook = {"plugins": {"cms": {"config": config}}, "tasks": [task, task | {"name": "again"}]}
    files = {"preflight.yml": {}, "room/site.yml": playbook, "room/videos/a": ""}
    create(tmp_path, files | plugin("cms", 'Path("applied").touch()'))
    assert "plugin_path_undeclared" in preflight(tmp_path, "apply", "room/site.yml").out
    assert not (tmp_path / "applied").exists()


@pytest.fixture
def room(tmp_path):
    """The folder of a playbook whose plugin opens ``logo``, which is also in the project's."""
    files = {"preflight.yml": {}, "logo": "project", "room/logo": "room"}
    files["room/site.yml"] = {"tasks": [it | ALLOWED for it in tasks_of("cms", {"slide": "logo"})]}
    create(tmp_path / "project", files | plugin("cms", 'Path(args["slide"]).read_text()'))
    return tmp_path / "project/room"


def test_stage_refuses_an_undeclared_source(room):
    create(room, {"site.yml": {"tasks": tasks_of("cms", {"source": "logo"})}})
    outcome = preflight(room, "stage", "site.yml")
    assert (outcome.code, "[plugin_path_undeclared]" in outcome.err) == (2, True), outcome


def test_plugin_is_inspected_in_the_projects_folder(room):
    path = room.parent / "plugins/preflight-plugin-cms"
    path.write_text(path.read_text().replace('"cms", "1"', '"cms", Path("logo").read_text()'))
    assert (
        '"version": "project"' in preflight(room, "plugin", "info", "cms", "--output", "json").out
    )
