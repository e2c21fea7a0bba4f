"""The output and exit codes of the installed command."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from textwrap import dedent

import pytest

from tests.support.command import HEADLESS, environment, preflight
from tests.support.waiting import TIMEOUT_S

PLUGINS = Path(__file__).parents[3] / "plugins"
PLAYBOOK = """\
    name: Site
    vars: {who: Bo}
    tasks:
      - name: greet {{ target.name }}
        id: greet
        file: {dest: "{{ vars.folder }}/{{ target.name }}.txt", content: "hi {{ vars.who }}\\n"}
        tags: [web]
      - name: after
        shell: {cmd: echo, args: ["{{ vars.who }}"], creates: "{{ vars.folder }}/done"}
        depends_on: [greet]
        when: facts.os.family == 'linux' or facts.os.family == 'darwin'
      - name: finish
        file: {dest: "{{ vars.folder }}/done", content: "", mode: 0600}
        when: target.name == 'b'
"""
CONFIG = """\
    vars: {other: nobody-names-this}
    inventory:
      groups: {web: {}}
      hosts:
        - {name: a, transport: local, groups: [web]}
        - {name: b, transport: local}
"""


@pytest.fixture
def project(tmp_path: Path) -> Path:
    (tmp_path / "p.yml").write_text(dedent(PLAYBOOK), encoding="utf-8")
    (tmp_path / "preflight.yml").write_text(dedent(CONFIG), encoding="utf-8")
    return tmp_path


def write_playbook(folder: Path, text: str) -> None:
    (folder / "x.yml").write_text(dedent(text), encoding="utf-8")


def _run_process(project: Path, *command: str) -> subprocess.CompletedProcess[str]:
    """Run a program in the project folder and capture its output."""
    return subprocess.run(
        command,
        cwd=project,
        env=environment(project),
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=False,
    )


def test_plan_lists_tasks_in_order(project: Path) -> None:
    result = preflight(project, "plan", "p.yml", "--tags", "web", "-e", "folder=/x")
    lines = result.out.splitlines()
    assert (result.code, lines[:2]) == (0, ["a (local)", "b (local)"])  # equal plans are grouped
    assert "1  file" in lines[2]
    assert "skipped by tags" in lines[3]
    assert len(lines) == 5
    data = json.loads(preflight(project, "plan", "p.yml", "--output", "json").out)
    assert [task["key"] for task in data[0]["tasks"]] == ["greet-target-name", "after", "finish"]
    assert data[0]["tasks"][1]["depends_on"] == ["greet-target-name"]


def test_facts_shows_the_environment_on_request_and_masks_tokens(project: Path) -> None:
    env = environment(project, GITHUB_TOKEN="gh-4711", STAGE="night")
    assert "STAGE: '******'" in preflight(project, "facts", "a", env=env).out
    result = preflight(project, "facts", "a", "--reveal-env", env=env)
    assert "STAGE: night" in result.out
    assert "GITHUB_TOKEN: '******'" in result.out
    assert "gh-4711" not in result.out


def test_trace_does_not_overwrite_a_playbook(project: Path) -> None:
    write_playbook(project, "tasks: [{shell: {cmd: 'true'}}]\n")
    before = (project / "x.yml").read_text()
    argv = "apply", "x.yml", "-t", "a", "--trace-wire"
    result = preflight(project, *argv, "x.yml")
    assert (result.code, (project / "x.yml").read_text()) == (2, before)
    assert "--trace-wire x.yml: exists and is not a wire trace" in result.err.replace(
        f"{project}/", ""
    )
    assert [preflight(project, *argv, "trace").code for _ in range(2)] == [0, 0]


def test_playbook_from_a_pipe_is_rejected(project: Path) -> None:
    """A pipe has no project, so the playbook would run on this machine by accident."""
    for command in ("plan", "apply"):
        result = preflight(project, command, "/dev/stdin", stdin="tasks: [{shell: {cmd: ls}}]\n")
        assert (result.code, result.out) == (2, "")
        assert result.err.startswith("/dev/stdin: is not a regular file: save the playbook in its")


def test_inventory_list(project: Path) -> None:
    result = preflight(project, "inventory", "list")
    assert [line.split()[0] for line in result.out.splitlines()] == ["NAME", "a", "b"]


@pytest.mark.parametrize(
    ("argv", "expected"),
    [
        (["apply", "none.yml"], "none.yml: cannot be read"),
        (["apply", "loop.yml"], "loop.yml: cannot be read"),
        (["apply", "p.yml", "-t", "zz"], "unknown target or group 'zz'"),
        (["apply", "p.yml", "-e", "folder=x", "--run-id", "../x"], "--run-id"),
        (["apply", "p.yml", "-e", "vars.yml"], "-e 'vars.yml' is not KEY=VALUE"),
        (["apply", "p.yml", "-e", "=x"], "-e '=x' is not KEY=VALUE"),
        (["apply", "p.yml", "--plugin-dir", "/no/such"], "--plugin-dir /no/such"),
        (["replay", "zz"], "run 'zz' was not found"),
        (["plugin", "info", "zz"], "unknown plugin 'zz'"),
        (["attach"], "no runs were found"),
        (["apply", "p.yml", "--review"], "run preflight-tui apply --review in a terminal"),
        (["apply"], "PLAYBOOK"),
        ([], "usage"),
    ],
)
def test_usage_errors_go_to_stderr_with_exit_2(
    project: Path, argv: list[str], expected: str
) -> None:
    (project / "loop.yml").symlink_to("loop.yml")
    result = preflight(project, *argv)
    assert (result.code, result.out) == (2, "")
    assert expected in result.err


def test_run_id_cannot_be_reused(project: Path) -> None:
    argv = ("apply", "p.yml", "-t", "a", "-e", f"folder={project}", "--run-id", "same")
    assert preflight(project, *argv).code == 0
    again = preflight(project, *argv)
    assert (again.code, again.out) == (2, "")


def test_unusable_folder_is_named_in_the_error(project: Path) -> None:
    (project / "file").touch()
    env = environment(project, XDG_STATE_HOME=str(project / "file"))
    result = preflight(project, "demo", env=env)
    assert (result.code, result.out, result.err.count("\n")) == (2, "", 1)
    assert f"cannot create the demo in {project}/file/preflight-tui/demo: Not a dir" in result.err
    script = 'mkdir gone; cd gone; rmdir ../gone; exec "$0" runs'
    left = _run_process(project, "sh", "-c", script, HEADLESS)
    assert (left.returncode, left.stdout) == (2, "")
    assert left.stderr == "cannot access the working directory: No such file or directory\n"
