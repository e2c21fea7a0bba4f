"""Secret variables are never stored, and are read again for a retry."""

from __future__ import annotations

import json
from pathlib import Path

from tests.support.command import preflight
from tests.support.site import Site

FIRST_FAILS = 'test -e go || { touch go; exit 1; }; test "$1" = "$2"'


def write_project(folder: Path) -> None:
    run = {"cmd": "sh", "args": ["-c", FIRST_FAILS, "sh", "{{ vars.a.token }}", "hunter2-long"]}
    tasks = [{"name": "Use", "shell": {**run, "working_dir": str(folder)}}]
    (folder / "site.yml").write_text(json.dumps({"tasks": tasks}))
    (folder / "preflight.yml").write_text("project: p\n")


def stored(folder: Path) -> str:
    files = [path for path in (folder / ".preflight").rglob("*") if path.is_file()]
    assert any(path.name == "request.json" for path in files)
    return "\n".join(path.read_text("utf-8", "replace") for path in files)


def test_missing_value_is_reported_without_a_terminal(tmp_path: Path) -> None:
    write_project(tmp_path)
    result = preflight(tmp_path, "apply", "site.yml", "--secret-var", "a.token", alone=True)
    assert result.code == 2
    assert (
        "Value of the secret variable a.token is required, but there is no terminal" in result.err
    )
    result = preflight(tmp_path, "apply", "site.yml", "--secret-var", "a.token=@nowhere")
    assert result.code == 2
    assert "--secret-var a.token=@nowhere: No such file" in result.err


def test_only_a_command_without_a_secret_can_be_retried(tmp_path):
    site = Site(tmp_path)
    site.write("token", "hunter2-long\n")
    start = "exec", "-t", "here", "--secret-var", "pin=@token", "--"
    site.run(*start, "test -e go", code=1)
    site.write("go", "")
    site.run("retry")
    site.run(*start, "test -e hunter2-long", code=1)
    assert "its command contained a secret, and was not kept" in site.run("retry", code=2)


def test_params_of_a_plugin_run_are_not_stored_if_they_have_a_secret(tmp_path):
    site = Site(tmp_path)
    site.write("token", "hunter2-long\n")
    params = json.dumps({"path": str(tmp_path / "marker"), "content": "hunter2-long"})
    plugin = str(Path(__file__).parents[3] / "plugins/preflight-plugin-marker_file")
    flags = "--apply", "-t", "here", "--secret-var", "pin=@token"
    shown = site.run("plugin", "run", plugin, "--params", params, *flags)
    assert site.read("marker") == "hunter2-long"
    assert "hunter2" not in shown + stored(tmp_path)
