"""The expensive tests of ``../test_startup_imports.py``."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from tests.e2e.cli.test_startup_imports import run_python

UNREACHABLE_INVENTORY = "inventory: {hosts: [{name: x, address: 127.0.0.1, port: 1}]}"
LIBRARIES = ("asyncssh", "winrm", "textual", "rich", "jsonschema", "jinja2", "urllib3")
UNUSED_MODULES = (
    "html",
    "pickle",
    "tarfile",
    "preflight.plugins.requirements",
    "preflight.plugins.session",
    "preflight.plugins.rpc.messages",
    "preflight.project.inventory.ansible_file",
    "preflight.project.inventory.csv_hosts",
    "preflight.run.rollout.driver",
    "preflight_tui.views.tasks.grid",
)
UNUSED_BY_A_CHECK = (
    "preflight.module_support.web.http",
    "preflight.plan.retry",
    "preflight.plugins.python",
    "preflight.project.actions.integrity",
    "preflight.run.inputs.blank_paths",
    "preflight.run.inputs.unnamed_deletions",
    "preflight.run.link.client",
    "preflight.run.review.enforcing",
    "preflight.run.rollout.turn",
    "preflight.run.target.ansible_facts.posix",
    "preflight.run.target.rehearsal",
    "preflight.run.task.loop_reporter",
    "preflight_tui.views.run_screens.sudo_question",
)
MAX_OWN_MODULES = 500
"""A little above today's count. Before you raise it, defer the imports that a check never uses."""
REPORT_IMPORTS = f"""
import sys
from preflight_tui.command.main import run
code = run(["--no-ui", "apply", "site.yml", "--output", "json"])
print("\\nLOADED", code, *(name for name in {LIBRARIES + UNUSED_MODULES!r} if name in sys.modules))
"""
REPORT_SUBPROCESSES = """
import sys
from preflight_tui.command.main import run
import preflight.system.asyncssh_adapter  # asyncssh runs ldconfig to find optional libraries
sys.addaudithook(lambda name, args: name == "subprocess.Popen" and print("STARTED", args[0]))
code = run(["--no-ui", "apply", "site.yml"])
print("ENDED", code, "asyncssh" in sys.modules)
"""


def test_headless_local_run_skips_slow_imports(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text("{}")
    assert run_python(tmp_path, REPORT_IMPORTS)[-1] == "LOADED 0"


def test_check_of_one_local_task_loads_only_what_it_needs(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text("{}")
    (tmp_path / "one.yml").write_text("tasks: [{name: A, file: {dest: a.txt, content: a}}]")
    code = """if True:
        import sys
        from preflight_tui.command.main import run
        print(run(["--no-ui", "check", "one.yml"]), *sys.modules)
    """
    exit_code, *loaded = run_python(tmp_path, code)[-1].split()
    assert exit_code == "0"
    assert {*LIBRARIES, *UNUSED_MODULES, *UNUSED_BY_A_CHECK}.intersection(loaded) == set()
    assert len([name for name in loaded if name.startswith("preflight")]) <= MAX_OWN_MODULES


@pytest.mark.parametrize(
    "fragments", [["inventory", "show", "x"], ["inventory", "list"], ["plan", "site.yml"]]
)
def test_offline_commands_do_not_import_ssh(tmp_path: Path, fragments: list[str]) -> None:
    (tmp_path / "preflight.yml").write_text(UNREACHABLE_INVENTORY)
    code = f"""
import sys
from preflight_tui.command.main import run
print("ENDED", run({fragments!r}), "asyncssh" in sys.modules)
"""
    assert run_python(tmp_path, code)[-1] == "ENDED 0 False"


def test_library_warnings_are_hidden(tmp_path: Path) -> None:
    """asyncssh uses names that newer versions of cryptography deprecate."""
    loaded = [sys.executable, "-W", "default", "-c", "import preflight.system.asyncssh_adapter"]
    result = subprocess.run(loaded, cwd=tmp_path, capture_output=True, text=True, check=True)
    assert (result.stdout, result.stderr) == ("", "")


def test_no_process_is_started_to_reach_a_target(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text(UNREACHABLE_INVENTORY)
    lines = run_python(tmp_path, REPORT_SUBPROCESSES)
    assert lines[-1] == "ENDED 1 True"
    assert [line for line in lines if line.startswith("STARTED")] == []


def test_ssh_to_posix_skips_windows_and_archives(tmp_path: Path) -> None:
    code = """if True:
        import sys
        import preflight.targets.ssh.session
        print(sorted({"tarfile", "preflight.targets.windows"} & {*sys.modules}))
    """
    assert run_python(tmp_path, code) == ["[]"]


def test_exit_handlers_run_before_the_command_ends(tmp_path: Path) -> None:
    code = """if True:
        import atexit, sys
        from preflight_tui.__main__ import main_headless
        atexit.register(print, "last words")
        sys.argv = ["preflight", "plan", "site.yml"]
        main_headless()
    """
    assert run_python(tmp_path, code)[-1] == "last words"
