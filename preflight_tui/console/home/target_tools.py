"""Run a command, a reboot, ``doctor`` or an interactive shell on targets."""

from __future__ import annotations

import json
from collections.abc import Sequence
from contextlib import suppress
from functools import partial

from preflight.errors import EXIT_CANCELLED
from preflight.project.inventory.loader import host_selector
from preflight.project.root import CONFIG_NAME
from preflight.system.duplex import pair
from preflight.system.spawn import module_command
from preflight_tui.console.actions.targets import join_names
from preflight_tui.console.external import run_command_line
from preflight_tui.console.home.job_keys import Jobs
from preflight_tui.console.home.launch import cautions, describe_targets, scope_line
from preflight_tui.console.home.session import Session
from preflight_tui.console.screens.command_prompt import (
    CommandPrompt,
    HowToRun,
    confirm_script,
    script_lines,
)
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from preflight_tui.console.screens.picker import Choice, Picker
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain, plain_output

_DOCTOR_INDENT = 12


def ask_command(home: Session, names: Sequence[str]) -> None:
    """Prompt for a script, and after a confirmation run it as ``exec`` does."""
    app, subject = home.app, describe_targets(names)

    def run(script: str, how: HowToRun) -> None:
        flags = ["--become"] if how.become else []
        flags += ["--read-only"] if how.read_only else []
        app.start_run(["exec", *flags, *home.target_args(names, by_name=True), "--", script])

    def submitted(text: str | None) -> None:
        if script := (text or "").strip():
            listing = script_lines(script) if "\n" in script else []
            scope = scope_line(home, "This script" if listing else plain(script), names)
            lines = [scope, *cautions(home, names), *listing]
            yes = Answer("dialog.yes", f"Run it on {subject}")
            confirm_script(app, lines, yes, partial(run, script))

    app.push_screen(CommandPrompt(subject, home.folder), submitted)


def ask_reboot(home: Session, names: Sequence[str]) -> None:
    """After a confirmation, run the module ``reboot``, which waits until each target is back."""
    local = [each.host.name for each in home.statuses(names) if each.host.transport == "local"]
    remote = [name for name in names if name not in local]
    if not remote:
        home.app.notify("The console cannot reboot the computer that it runs on.")
        return
    lines = [scope_line(home, "Reboot the system", remote), *cautions(home, remote)]
    if len(remote) > 1:
        lines.append([("Without waves. The run waits until they are back.", "")])
    else:
        lines.append([("The run waits until the machine is back.", "")])
    if local:
        lines.append([(f"Left out, as it is this computer: {join_names(local)}.", "warning")])
    module = ["--module=reboot", '--params={"condition": "always"}', "--apply", "--become"]
    command = ["exec", *module, *home.target_args(remote, by_name=True)]
    label = f"Reboot {describe_targets(remote)} now"
    answer = Answer("dialog.yes", label, partial(home.app.start_run, command))
    ChoiceDialog("Reboot", lines, answer).open(home.app)


def run_doctor(home: Session, names: Sequence[str]) -> None:
    """Diagnose the targets in the background, then show the report."""
    subject = describe_targets(names)

    async def diagnose() -> None:
        result = await home.jobs.run_command(
            ["doctor", *home.target_args(names)], asks_for_sudo=True
        )
        if result.code != EXIT_CANCELLED:
            text = result.output.strip().splitlines()
            lines: list[Parts] = [[(plain_output(line), "")] for line in text]
            title = f"Doctor on {subject}: {'failed' if result.code else 'passed'}"
            home.jobs.show_report(title, lines, indent=_DOCTOR_INDENT)

    home.jobs.start("doctor", f"diagnosing {subject}", diagnose)


def open_shell(home: Session, names: Sequence[str]) -> None:
    """Hand the terminal to a login shell on an SSH target. Of several, ask which."""
    app = home.app
    if len(names) > 1:
        picker = Picker("Open a shell on", [Choice(name, name) for name in names])
        app.push_screen(picker, lambda picked: open_shell(home, picked or ()))
        return
    for host in (status.host for status in home.statuses(names)):
        if host.transport != "ssh":
            app.notify(f"A shell needs SSH, and {plain(host.name)} uses {host.transport}.")
        elif error := _run_shell(home, host.name):
            app.notify(f"Cannot start the shell: {error}", severity="error")


def _run_shell(home: Session, name: str) -> str:
    """Run :mod:`.ssh_shell` with the target's typed password. Return why it could not start."""
    logins = home.jobs.sudo.logins
    typed = {account: password for (target, account), password in logins.items() if target == name}
    program = module_command("preflight_tui.console.home.ssh_shell")
    channel, child_end = pair()
    with channel:
        with child_end:
            channel.sendall(json.dumps(typed).encode() + b"\n")
            argv = [*program, host_selector(home.overview.project, name), str(child_end.fileno())]
            error = run_command_line(home.app, argv, child_end)
        with suppress(OSError):  # the child has not read its line
            refused_by = channel.recv(4096).decode()
            logins.pop((name, refused_by), None)
    return error


def edit_inventory(home: Session, _names: Sequence[str]) -> None:
    """Open the project's settings, which list the targets, in the operator's editor."""
    home.app.call_later(home.edit, home.folder / CONFIG_NAME)


TOOLS: Jobs = {
    "run.command": ("command", ask_command),
    "home.shell": ("shell", open_shell),
    "home.edit": ("", edit_inventory),
}
"""The jobs that every view of a target offers. One without a label is only in the help."""
