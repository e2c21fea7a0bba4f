"""The expensive tests of ``../test_secret_vars.py``."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from preflight.project.playbook.ad_hoc import ad_hoc_playbook
from tests.e2e.secrets.test_secret_vars import stored, write_project
from tests.support.command import HEADLESS, environment, preflight
from tests.support.pty_command import PtyCommand
from tests.support.site import Site, sh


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
