"""The expensive tests of ``../test_cli.py``."""

from __future__ import annotations

import json
import os
import runpy
import subprocess
import sys
from pathlib import Path

import pytest

from tests.e2e.cli.test_cli import PLUGINS, _run_process, write_playbook
from tests.e2e.cli.test_cli import project as project
from tests.support.command import HEADLESS, environment, preflight
from tests.support.waiting import TIMEOUT_S


def test_errors_on_every_target_prevent_the_run(project: Path) -> None:
    argv = ("--plugin-dir", str(PLUGINS), "--plugin-dir-only")
    assert preflight(project, "plugin", "list", *argv).code == 0  # caches their schemas
    write_playbook(
        project,
        """\
        plugins: {bannr: {config: {}}}
        tasks:
          - directory: {path: "{{ vars.folder }}/made"}
          - file: {dest: /tmp/x, src: logo.png}
          - {module: marker_file, params: {pth: /tmp/x}}
          - shell: {cmd: "{{ vars.typpo }}"}
          - {file: {dest: /tmp/x, src: logo.png}, when: facts.cpus > 1000, name: seldom}
          - {file: {dest: /tmp/x, src: logo.png}, tags: [no], name: left out}
        """,
    )
    flags = (*argv, "-e", f"folder={project}", "--skip-tags", "no")
    refused = preflight(project, "validate", "x.yml", *flags)
    errors = refused.err.splitlines()
    fragments = (
        "bannr",
        "src 'logo.png' was not found on the controller; looked for /",
        "path",
        "pth",
        "vars.typpo",
    )
    assert len(errors) == len(fragments), errors
    assert all(word in line for word, line in zip(fragments, errors, strict=True))
    for command in ("check", "apply"):
        assert preflight(project, command, "x.yml", *flags) == refused
    assert not (project / "made").exists()
    assert not (project / ".preflight").exists()


def test_demo_needs_no_setup_and_is_idempotent(tmp_path: Path) -> None:
    first = preflight(tmp_path, "demo")
    assert (first.code, first.err) == (0, "")
    assert "failed" not in first.out
    assert first.out.splitlines()[-1].endswith("exit 0")
    second = preflight(tmp_path, "demo", "--no-ui")
    assert "changed" not in second.out
    runs = preflight(tmp_path, "runs")
    assert (runs.err, len(runs.out.splitlines())) == ("", 3)
    elsewhere = tmp_path / "elsewhere"
    elsewhere.mkdir()
    output = preflight(elsewhere, "runs", env=environment(tmp_path))
    assert "the demo's" in output.err
    assert output.out == runs.out
    assert preflight(tmp_path, "replay").out.splitlines()[-1] == second.out.splitlines()[-1]


def test_run_survives_closed_or_full_streams(project: Path) -> None:
    write_playbook(project, f"tasks: [{{shell: {{cmd: touch, args: [{project}/made]}}}}]\n")
    made = project / "made"
    for redirection, expected in ((">&-", ""), ("2>&- <&-", ""), (">/dev/full", "cannot write")):
        result = _run_process(project, "sh", "-c", f'"$0" apply x.yml -t a {redirection}', HEADLESS)
        assert result.returncode == 0, result
        assert result.stderr.count("\n") <= 1
        assert expected in result.stderr
        assert "Traceback" not in result.stderr
        assert made.exists()
        made.unlink()


def test_apply_is_idempotent_and_recorded(project: Path) -> None:
    argv = ("apply", "p.yml", "-t", "b", "-e", f"folder={project}")
    first = preflight(project, *argv, "--run-id", "one")
    assert (first.code, first.err) == (0, "")
    assert (project / "b.txt").read_text(encoding="utf-8") == "hi Bo\n"
    assert (project / "done").stat().st_mode & 0o777 == 0o600
    assert "tasks 3 changed; exit 0" in first.out.splitlines()[-1]
    second = preflight(project, *argv, "--run-id", "two")
    assert "tasks 3 ok; exit 0" in second.out.splitlines()[-1]
    runs = preflight(project, "runs", "--output", "json")
    assert [run["run"] for run in json.loads(runs.out)] == ["two", "one"]
    again = preflight(project, "replay", "one")
    assert (again.code, again.out.splitlines()[-1]) == (0, first.out.splitlines()[-1])


def test_json_output_equals_the_record(project: Path) -> None:
    argv = ("apply", "p.yml", "-e", f"folder={project}", "--output", "json", "--run-id", "r")
    result = preflight(project, *argv)
    record = project / ".preflight" / "runs" / "r" / "events.ndjson"
    assert result.out == record.read_text(encoding="utf-8")
    events = [json.loads(line) for line in result.out.splitlines()]
    assert [event["seq"] for event in events] == list(range(1, len(events) + 1))
    assert (events[0]["type"], events[-1]["type"]) == ("run_started", "run_finished")
    assert events[0]["targets"] == ["a", "b"]
    assert "nobody-names-this" not in result.out
    assert events[-1]["exit_code"] == result.code == 0
    assert preflight(project, "replay", "r", "--output", "json").out == result.out


def test_check_changes_nothing_and_can_exit_4(project: Path) -> None:
    argv = ("check", "p.yml", "-t", "b", "-e", f"folder={project}")
    assert preflight(project, *argv).code == 0
    pending = preflight(project, *argv, "--exit-code")
    assert pending.code == 4
    assert "would change" in pending.out
    assert not (project / "b.txt").exists()
    preflight(project, "apply", *argv[1:])
    assert preflight(project, *argv, "--exit-code").code == 0


def test_check_fails_on_an_obstacle_unless_an_earlier_task_removes_it(project: Path) -> None:
    (project / "there").mkdir()
    for first, code in ((f"path: {project}/new", 1), (f"path: {project}/there, ensure: absent", 0)):
        write_playbook(
            project,
            f"""\
            tasks:
              - directory: {{{first}}}
              - file: {{dest: "{project}/there", content: x}}
            """,
        )
        checked = preflight(project, "check", "x.yml", "-t", "a")
        assert (checked.code, "is a directory" in checked.out) == (code, True)
        assert preflight(project, "apply", "x.yml", "-t", "a").code == code


def test_failure_skips_the_rest_of_its_target_and_exits_1(project: Path) -> None:
    write_playbook(
        project,
        """\
        tasks:
          - name: first
            shell:
              cmd: sh
              args: [-c, "[ $T = b ] || { echo broken >&2; exit 3; }"]
              env: {T: "{{ target.name }}"}
          - {name: second, shell: {cmd: "true"}}
        """,
    )
    result = preflight(project, "apply", "x.yml")
    assert result.code == 1
    assert "a [1/2] first FAILED module_error" in result.out
    assert "broken (sh ended with exit code 3)" in result.out
    assert "a [2/2] second skipped dependency-failed" in result.out
    assert "b [2/2] second changed" in result.out
    assert "1 ok, 1 failed" in result.out.splitlines()[-1]


def test_undefined_variable_fails_only_the_affected_target(project: Path) -> None:
    config = (project / "preflight.yml").read_text(encoding="utf-8")
    (project / "preflight.yml").write_text(
        config.replace("{name: b,", "{name: b, vars: {port: 8080},"), encoding="utf-8"
    )
    write_playbook(
        project,
        f"""\
        tasks:
          - name: use
            shell: {{cmd: touch, args: ["{project}/{{{{ target.name }}}}-{{{{ vars.port }}}}"]}}
        """,
    )
    result = preflight(project, "apply", "x.yml")
    assert result.code == 1
    assert "x.yml:2: {{" not in result.out
    assert "x.yml:2:" in result.out
    assert "vars.port is not defined" in result.out
    assert "b [1/1] use changed" in result.out
    assert [entry.name for entry in project.glob("*-*")] == ["b-8080"]
    validation = preflight(project, "validate", "x.yml")
    assert validation.code == 2
    assert "x.yml:2: task 'use': vars.port is not defined on a" in validation.err


def test_invalid_params_are_rejected_before_connecting(project: Path) -> None:
    write_playbook(
        project,
        """\
        tasks:
          - wait: {condition: port_open, target: localhost}
          - directory: {path: /usr, ensure: absent}
          - file: {dest: /tmp/x/, content: "x"}
          - file: {dest: "{{ vars.x }}/", content: "x"}
        """,
    )
    for command in ("validate", "plan", "check", "apply"):
        result = preflight(project, command, "x.yml")
        assert (result.code, result.out) == (2, "")
        lines = ["x.yml:2", "x.yml:3", "x.yml:4", "x.yml:5"]
        known = lines[:3] if command == "plan" else lines  # plan allows undefined variables
        assert [line.split(": ")[0] for line in result.err.splitlines()] == known


def test_source_may_be_created_by_an_earlier_local_task(project: Path) -> None:
    write_playbook(
        project,
        """        tasks:
          - {name: build, shell: {cmd: sh, args: [-c, "echo built > '{{ vars.folder }}/made.txt'"]}}
          - {depends_on: [build], file: {dest: "{{ vars.folder }}/copy.txt", src: made.txt}}
        """,
    )
    flags = ("x.yml", "-e", f"folder={project}", "--target", "a")
    assert preflight(project, "validate", *flags).code == 0
    assert preflight(project, "apply", *flags).code == 0
    assert (project / "copy.txt").read_text(encoding="utf-8") == "built\n"


def test_all_playbook_errors_go_to_stderr_with_exit_2(project: Path) -> None:
    write_playbook(project, "tasks:\n  - shel: {cmd: x}\n  - shell: {cmd: 5, arg: y}\n")
    for command in ("validate", "plan", "check", "apply"):
        result = preflight(project, command, "x.yml")
        assert (result.code, result.out) == (2, "")
        assert [line.split(": ")[0] for line in result.err.splitlines()] == [
            "x.yml:2:5",
            "x.yml:3:18",
            "x.yml:3:21",
        ]
    assert not (project / ".preflight").exists()


def test_facts_prints_json_and_yaml(project: Path) -> None:
    data = json.loads(preflight(project, "facts", "a", "--output", "json").out)
    assert data["facts"]["a"]["os"]["family"] in ("linux", "darwin")
    assert "hostname:" in preflight(project, "facts", "b").out


def test_facts_exits_1_but_still_prints_reachable_targets(project: Path) -> None:
    with (project / "preflight.yml").open("a", encoding="utf-8") as config:
        config.write("    - {name: c, transport: ssh, address: 127.0.0.1, port: 1}\n")
    result = preflight(project, "facts", "a", "c", "--output", "json")
    data = json.loads(result.out)
    assert (result.code, list(data["facts"]), list(data["unreachable"])) == (1, ["a"], ["c"])
    assert result.err.startswith("c: ")


def test_plugin_list_and_info_show_the_handshake(project: Path) -> None:
    argv = ("--plugin-dir", str(PLUGINS), "--plugin-dir-only", "--output", "json")
    listed = preflight(project, "plugin", "list", *argv)
    plugins = {entry["name"]: entry for entry in json.loads(listed.out)["plugins"]}
    assert (listed.code, listed.err) == (0, "")
    assert {"marker_file", "signage_sync", "slow_probe"} <= set(plugins)
    assert {entry["status"] for entry in plugins.values()} == {"ready"}
    entry = preflight(project, "plugin", "info", "marker_file", *argv[:3])
    assert entry.code == 0
    for fragment in ("status           ready", "preflight offers preflight", "negotiated"):
        assert fragment in entry.out


def test_broken_plugin_is_listed_with_its_error(project: Path) -> None:
    folder = project / "plugins"
    folder.mkdir()
    broken = folder / "preflight-plugin-broken"
    broken.write_text("#!/bin/sh\necho no licence >&2\nexit 7\n", encoding="utf-8")
    broken.chmod(0o755)
    (folder / "preflight-plugin-plain").write_text("", encoding="utf-8")
    argv = ("--plugin-dir", str(folder), "--plugin-dir-only")
    listed = preflight(project, "plugin", "list", *argv)
    assert listed.code == 1
    assert "broken" in listed.out
    assert "failed" in listed.out
    assert "broken: plugin_start" in listed.err
    assert "preflight-plugin-plain" in listed.err
    info = preflight(project, "plugin", "info", "broken", *argv)
    assert info.code == 1
    assert "no licence" in info.out


def test_keep_runs_prunes_old_runs(project: Path) -> None:
    write_playbook(project, "tasks: []\n")
    for number in range(4):
        preflight(project, "apply", "x.yml", "--keep-runs", "2", "--run-id", f"r{number}")
    runs = json.loads(preflight(project, "runs", "--output", "json").out)
    assert [run["run"] for run in runs] == ["r3", "r2"]


def test_console_falls_back_to_text_without_a_terminal(project: Path) -> None:
    result = subprocess.run(
        [HEADLESS + "-tui", "apply", "p.yml", "-t", "a", "-e", f"folder={project}"],
        cwd=project,
        env=environment(project),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=False,
    )
    assert result.returncode == 0
    assert "no terminal" in result.stderr
    assert "exit 0" in result.stdout


def test_unencodable_characters_are_escaped(project: Path) -> None:
    write_playbook(project, 'tasks: [{name: "ü → ✓", shell: {cmd: "true"}}]\n')
    env = environment(project, PYTHONIOENCODING="ascii")
    result = preflight(project, "apply", "x.yml", "-t", "a", env=env)
    assert result.code == 0
    assert "\\u2713 changed" in result.out


@pytest.mark.parametrize("output", ["json", "junit"])
def test_unwritable_report_fails_the_run(project: Path, output: str) -> None:
    write_playbook(project, "tasks: [{shell: {cmd: 'true'}}]\n")
    line = f'"$0" apply x.yml -t a --output {output} >/dev/full'
    result = _run_process(project, "sh", "-c", line, HEADLESS)
    assert (result.returncode, "cannot write to stdout" in result.stderr) == (1, True)


def test_unwritable_result_exits_1(project: Path) -> None:
    result = _run_process(project, "sh", "-c", '"$0" inventory list >/dev/full', HEADLESS)
    assert result.returncode == 1
    assert result.stderr == "cannot write the result: No space left on device\n"


def test_works_without_a_user_name_or_home(project: Path) -> None:
    """Containers often run under a UID that has no account."""
    code = """if True:
        import getpass, os, pwd, sys
        for name in ("HOME", "LOGNAME", "USER", "LNAME", "USERNAME"):
            os.environ.pop(name, None)
        def nobody(number):
            raise KeyError(number)
        pwd.getpwuid = nobody
        from preflight_tui.command.main import run
        print(run(["plan", "p.yml", "-e", "folder=x"]), getpass.getuser())
    """
    result = _run_process(project, sys.executable, "-c", code)
    assert result.stdout.splitlines()[-1:] == [f"0 {os.getuid()}"], result.stderr


def test_headless_run_skips_slow_imports(project: Path) -> None:
    write_playbook(project, "tasks: [{shell: {cmd: 'true'}}]\n")
    script = (
        "import sys\nfrom preflight_tui.command.main import run\n"
        "code = run(['--no-ui', 'apply', 'x.yml', '-t', 'a'])\n"
        "slow = {'textual', 'rich', 'asyncssh', 'winrm', 'jinja2', 'jsonschema'}\n"
        "sys.exit(code or ' '.join(sorted(slow & set(sys.modules))) or 0)\n"
    )
    result = _run_process(project, sys.executable, "-c", script)
    assert (result.returncode, result.stderr) == (0, "")


@pytest.mark.parametrize(
    ("options", "notes"),
    [
        ({"throttle": 2, "read_only": True, "register": "x"}, "throttle 2; read_only; register x"),
        ({"changed_when": False}, "changed_when false"),
        ({"failed_when": "result.stdout\n== 'x'\n"}, "failed_when result.stdout == 'x'"),
    ],
)
def test_plan_shows_task_options(project: Path, options: dict[str, object], notes: str) -> None:
    write_playbook(project, json.dumps({"tasks": [{"shell": {"cmd": "true"}, **options}]}))
    assert preflight(project, "plan", "x.yml").out.endswith(f"({notes})\n")
    (task,) = json.loads(preflight(project, "plan", "x.yml", "--output", "json").out)[0]["tasks"]
    assert {name: task[name] for name in options} == options


@pytest.mark.parametrize("name", ["none", "params", "check_result"])
def test_new_plugin_avoids_reserved_class_names(project: Path, name: str) -> None:
    assert preflight(project, "plugin", "new", name).code == 0
    namespace = runpy.run_path(str(project / f"plugins/preflight-plugin-{name}"))
    assert namespace["Params"](path="/x").content == ""
    assert namespace["CheckResult"](True).needs_change
