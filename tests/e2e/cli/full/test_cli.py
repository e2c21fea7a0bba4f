"""The expensive tests of ``../test_cli.py``."""

from __future__ import annotations

from pathlib import Path

from tests.e2e.cli.test_cli import PLUGINS, _run_process, write_playbook
from tests.e2e.cli.test_cli import project as project
from tests.support.command import HEADLESS, environment, preflight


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
