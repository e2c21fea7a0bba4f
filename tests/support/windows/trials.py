"""Stand in for the PC of ``tests/real_windows``: with the simulated one, or by only planning."""

import os
from contextlib import contextmanager, nullcontext
from shlex import quote
from unittest.mock import create_autospec

import yaml

from preflight_tui.command.parser import parse
from tests.real_windows.desktop import Desktop
from tests.real_windows.trial import ADMINISTRATOR, HERE, SSH, WINRM, StepFailed, Trial
from tests.support.command import preflight
from tests.support.windows import machine as machines
from tests.support.windows.targets import windows_sshd
from tests.support.wsman.server import wsman

PASSWORD = "Aa1-not-in-logs"
SERVICES = ("WerSvc", "wuauserv", "UsoSvc")

# What the example's health checks find after the restart.
_DESKTOP = r"""
function Get-CimInstance { @{ UserName = 'PC\kiosk'; CommandLine = 'msedge.exe --kiosk' } }
"""


class _PreloadedTrial(Trial):
    """Starts preflight from a process that has already imported it, which saves seconds."""

    def preflight(self, name, *arguments):
        result = preflight(self.project, *map(str, arguments))
        (self.logs / f"{name}.log").write_text(result.out + result.err)
        if result.code:
            raise StepFailed(f"exit code {result.code}\n{result.out}{result.err}")
        return result.out + result.err


@contextmanager
def simulated_trial(monkeypatch, folder):
    """Yield a trial whose hosts and fixtures are one new simulated PC, and that machine."""
    machine, logs = _new_pc(folder / "machine"), folder / "logs"
    logs.mkdir()
    # The trial runs its own scripts with -File as the sixth argument, and they need the stand-ins.
    programs, loader = folder / "programs", machines.HERE / "trial_pc.ps1"
    programs.mkdir()
    (programs / "powershell.exe").write_text(
        f"#!/bin/sh\nshift 5\nexec {quote(str(machine.bin))}/powershell.exe -NoProfile "
        f'-File {quote(str(loader))} "$@"\n'
    )
    (programs / "powershell.exe").chmod(0o755)
    monkeypatch.setattr("tests.real_windows.trial.new_password", lambda: PASSWORD)
    monkeypatch.setattr("tests.support.command.TIMEOUT_S", 600)  # for all actions in one apply
    with (
        wsman(machine.folder, users={ADMINISTRATOR: PASSWORD}) as winrm,
        windows_sshd(machine, "VersionAddendum for_Windows") as sshd,
    ):
        monkeypatch.setenv("PATH", f"{programs}:{os.environ['PATH']}")
        key = {"port": sshd.port, "username": sshd.me, "private_key": str(sshd.key_file)}
        hosts = {"winrm": WINRM | {"port": winrm.port}, "ssh": SSH | key}
        trial = _PreloadedTrial(folder / "project", logs, **hosts, large_mb=2)
        _avoid_what_linux_lacks(trial.project)
        yield trial, machine


def _new_pc(folder):
    machine = machines.Machine(folder)
    machine["accounts"] = {}
    machine["services"] = {name: {"status": "Running", "startup": "Manual"} for name in SERVICES}
    machine.add_default_profile()
    machine.path("C:/Users/operator").mkdir()
    machine.write(r"C:\Program Files (x86)\Microsoft\Edge\Application\msedge.exe")
    machine.install_powershell("$env:TEMP = 'C:/Temp'")
    launcher = quote(str(machine.path(r"C:\Program Files\Preflight Apps\preflight-app.ps1")))
    run_launcher = f'exec powershell.exe -NoProfile -File {launcher} "$@"'
    machine.install(
        "preflight-app", f"cd {quote(str(folder))}; [ -e {launcher} ] || exit 127; {run_launcher}"
    )
    module = folder / "temp/.local/share/powershell/Modules/Desktop/Desktop.psm1"
    module.parent.mkdir(parents=True)
    module.write_text(_DESKTOP)
    return machine


def _avoid_what_linux_lacks(project):
    # .NET on Linux has no UNC paths. The stand-in connects a share as C:\Share.
    share = project / "share.yml"
    unc_path = r"remote_src: '\\127.0.0.1\preflight-share'"
    share.write_text(share.read_text().replace(unc_path, "remote_src: C:/Share"))
    # The scripts of these two actions have no stand-in for looking up another account.
    file = project / "actions.yml"
    playbook = yaml.safe_load(file.read_text())
    for task in playbook["tasks"]:
        if task["uses"] in ("preflight/debloat", "preflight/windows-shell"):
            del task["with"]["user"]
    file.write_text(yaml.safe_dump(playbook))


class PlanningTrial(Trial):
    """Runs every line of a step, but only parses its commands, and validates and plans playbooks.

    Nothing happens, so it accepts every outcome.
    """

    def __init__(self, project, logs):
        super().__init__(project, logs)
        self.desktop = create_autospec(Desktop, instance=True)
        self.desktop.processes.side_effect = lambda _, text="": [7] * (text == "trial-app.py")
        self.desktop.front_window_aside.side_effect = nullcontext
        self.commands, self.expected_failures, self._planned = [], [], set()

    def preflight(self, name, *arguments):
        arguments = [str(argument) for argument in arguments]
        parse(arguments, "preflight")
        self.commands.append(arguments)
        if arguments[0] in ("apply", "health"):
            self._plan(arguments[1], _selection(arguments))
        return ""

    def _plan(self, playbook, options):
        case = ((self.project / playbook).read_text(), *options)
        if case not in self._planned:
            self._planned.add(case)
            for command in ("validate", "plan"):
                result = preflight(self.project, command, playbook, *options)
                assert result.code == 0, result.out + result.err

    def fixture(self, step, **values):
        assert f"    '{step}' {{" in (HERE / "fixtures.ps1").read_text(), f"no fixture {step}"
        return ""

    def app_status(self, name):
        return {}

    def tasks(self, record, *statuses):
        return []

    def expect(self, condition, problem):
        pass

    @contextmanager
    def expecting_failure(self, text):
        self.expected_failures.append(text)
        yield

    def wait_until(self, condition, problem):
        condition()


def _selection(arguments):
    """Return the options that ``validate`` and ``plan`` share with ``apply``."""
    shared = ("-t", "-e", "--tags", "--skip-tags")
    pairs = (arguments[at : at + 2] for at, word in enumerate(arguments) if word in shared)
    return [word for pair in pairs for word in pair]
