"""Secret variables are never stored, and are read again for a retry."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from preflight.project.playbook.ad_hoc import ad_hoc_playbook
from tests.support.command import HEADLESS, environment, preflight
from tests.support.pty_command import PtyCommand
from tests.support.site import Site, sh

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


def test_retry_rereads_a_secret_variable_file(tmp_path: Path) -> None:
    write_project(tmp_path)
    (tmp_path / "token").write_text("hunter2-long\n")
    assert preflight(tmp_path, "apply", "site.yml", "--secret-var", "a.token=@token").code == 1
    assert "hunter2" not in stored(tmp_path)
    assert preflight(tmp_path, "retry").code == 0


def test_retry_prompts_for_an_inline_value(tmp_path: Path) -> None:
    write_project(tmp_path)
    first = preflight(tmp_path, "apply", "site.yml", "--secret-var=a.token=hunter2-long")
    assert first.code == 1
    assert "hunter2" not in stored(tmp_path) + first.out + first.err
    again = PtyCommand(tmp_path, [HEADLESS, "retry"], environment(tmp_path))
    again.until("Value of the secret variable a.token: ")
    again.type("hunter2-long\n")
    assert again.end() == 0, again.shown
    assert "hunter2" not in stored(tmp_path) + again.shown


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


def test_retry_accepts_a_request_from_an_earlier_version(tmp_path: Path) -> None:
    write_project(tmp_path)
    args = ("apply", "site.yml", "-e", "a.token=hunter2-long", "--run-id", "old")
    result = preflight(tmp_path, *args)
    assert result.code == 1
    assert "-e a.token may be printed, and is stored in plain text" in result.out
    request = {
        "playbook": "site.yml",
        "overrides": ["a.token=hunter2-long"],
        "run_id": "old",
        "folder": str(tmp_path),
    }
    (tmp_path / ".preflight/runs/old/request.json").write_text(json.dumps(request, indent=2) + "\n")
    assert preflight(tmp_path, "retry").code == 0


@pytest.mark.parametrize("source", ["hunter2-long", "@token"])
@pytest.mark.parametrize(
    "command",
    [
        ["exec", "-t", "local", "FLAG", "--", "echo", "hunter2-long"],
        ["exec", "-t", "local", "FLAG", "--", "cat token"],
        ["apply", "site.yml", "-v", "FLAG"],
    ],
)
def test_a_variable_that_nothing_uses_is_masked(tmp_path, command, source):
    site = Site(tmp_path)
    site.targets("local")
    site.playbook(sh("cat token"))
    site.write("token", "hunter2-long\n")
    shown = site.run(*(f"--secret-var=pin={source}" if arg == "FLAG" else arg for arg in command))
    assert "******" in shown
    assert "hunter2" not in shown + stored(tmp_path)


def test_an_unused_variable_without_a_value_is_only_a_warning(tmp_path):
    site = Site(tmp_path)
    site.playbook(sh("true"))
    shown = site.apply("--secret-var", "pin=@nowhere")
    assert "not masked if a target prints them: vars.pin; --secret-var pin=@nowhere" in shown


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


def test_a_command_of_the_console_is_not_stored_if_it_has_a_secret(tmp_path):
    """The console writes its playbook into the folder of the run that it shows."""
    site = Site(tmp_path)
    site.playbook(sh("true"))
    site.apply("--run-id", "shown")
    site.write("token", "hunter2-long\n")
    text = ad_hoc_playbook([f"echo hunter2-long >{tmp_path}/out"], {False})
    playbook = site.write(".preflight/runs/shown/command-1.yml", text)
    shown = site.run("apply", str(playbook), "--target=here", "--secret-var=pin=@token")
    assert site.read("out") == "hunter2-long\n"
    assert "hunter2" not in shown + stored(tmp_path)
