"""The registry of commands. Modules are named by string and imported on demand."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple


class Command(NamedTuple):
    """A command's help summary, and either its module or its subcommands."""

    summary: str
    module: str = ""
    subcommands: Mapping[str, Command] = {}


_ACTION = {
    "list": Command("list the available actions", "action.list"),
    "info": Command("show an action's inputs and tasks", "action.info"),
    "fetch": Command("download and pin actions from Git repositories", "action.fetch"),
}
_INVENTORY = {
    "list": Command("list the targets in the inventory", "inventory.list"),
    "show": Command("show a target's variables and where each value comes from", "inventory.show"),
}
_PLUGIN = {
    "list": Command("start every plugin and show its version and status", "plugin.list"),
    "info": Command("show a plugin's params and capabilities", "plugin.info"),
    "verify": Command("test that a plugin follows the plugin protocol", "plugin.verify"),
    "new": Command("create a working plugin and its test", "plugin.new"),
    "run": Command("run a plugin without a playbook, for debugging", "plugin.run"),
    "sdk": Command("print the SDK's folder, for PYTHONPATH", "plugin.sdk"),
    "fetch": Command("download Git plugins and dependencies for offline use", "plugin.fetch"),
    "lock": Command("record the plugins' current checksums in plugins.lock", "plugin.lock"),
    "replay": Command("test a plugin against messages that --trace-wire recorded", "plugin.replay"),
}
_IDENTITY = {
    "generate": Command("generate a private key", "secret.identity.generate"),
    "recipient": Command("print the public key of a private key", "secret.identity.recipient"),
}
_SECRET = {
    "list": Command("list the secrets of the project", "secret.list"),
    "encrypt": Command("encrypt a value from a file, stdin or a prompt", "secret.encrypt"),
    "edit": Command("change a secret in your editor", "secret.edit"),
    "show": Command("print the value of a secret", "secret.show"),
    "rekey": Command("re-encrypt secrets for the current recipients", "secret.rekey"),
    "identity": Command("manage the keys that decrypt secrets", subcommands=_IDENTITY),
}
_STATE = {
    "show": Command("list the tasks that were last applied to each target", "state.show"),
    "diff": Command("compare a playbook with what was last applied", "state.diff"),
}
_BUNDLE = {"show": Command("show a bundle's contents and target", "bundle.show")}
GROUPS = {
    "get started": {
        "init": Command("create a starter project with a sample playbook", "init"),
        "demo": Command("try preflight on simulated kiosks on this computer", "demo"),
        "help": Command("search the manual", "help"),
    },
    "run playbooks": {
        "validate": Command("find errors in playbooks without contacting any target", "validate"),
        "plan": Command("list the tasks that a playbook would run, without connecting", "plan"),
        "check": Command("do a dry run: connect and show what a playbook would change", "check"),
        "apply": Command("run a playbook, and change whatever differs on the targets", "apply"),
        "health": Command("run a playbook's health checks, to see whether targets work", "health"),
        "retry": Command("rerun the tasks that failed or did not finish in a past run", "retry"),
    },
    "follow runs": {
        "runs": Command("list the history of checks and applies, with their results", "runs"),
        "changes": Command("list who changed what on which target, and when", "changes"),
        "attach": Command("follow a run that is still in progress", "attach"),
        "replay": Command("show the output of a past run, without running it again", "replay"),
        "status": Command(
            "show which targets were last seen online, healthy and up to date", "status"
        ),
        "slides": Command(
            "list the images and videos that each screen is scheduled to show", "slides"
        ),
        "state": Command(
            "show the record of which tasks were applied to each target", subcommands=_STATE
        ),
    },
    "work with targets": {
        "inventory": Command(
            "list your targets, with their groups and variables", subcommands=_INVENTORY
        ),
        "facts": Command("show the operating system and other details of targets", "facts"),
        "doctor": Command("troubleshoot a target's connection, login and prerequisites", "doctor"),
        "exec": Command("run a shell command on targets, without a playbook", "exec"),
        "fetch": Command("download logs and other files from targets", "fetch"),
        "screenshot": Command("take screenshots of what targets are displaying", "screenshot"),
        "watch": Command(
            "monitor targets, and alert on offline, unhealthy or drifted ones", "watch"
        ),
        "wake": Command("switch targets on with Wake-on-LAN", "wake"),
    },
    "work offline": {
        "stage": Command("pack a playbook into bundles, for targets without a network", "stage"),
        "bundle": Command(
            "show what is inside a bundle that stage has created", subcommands=_BUNDLE
        ),
    },
    "manage the project": {
        "secret": Command("store passwords and keys encrypted in the project", subcommands=_SECRET),
        "action": Command(
            "list and download actions (reusable task lists, like roles)", subcommands=_ACTION
        ),
        "plugin": Command("list, create and test plugins (custom modules)", subcommands=_PLUGIN),
        "schema": Command("print a JSON Schema, so that your editor can check playbooks", "schema"),
        "completion": Command(
            "print a script that sets up tab completion in your shell", "completion"
        ),
    },
}
"""The commands by purpose, in the order of ``--help``. Modules are relative to this package."""

COMMANDS = {name: command for group in GROUPS.values() for name, command in group.items()}

ROOT = Command("set up kiosks, signage and exhibit PCs over SSH or WinRM", subcommands=COMMANDS)


def resolve_command(argv: Sequence[str]) -> tuple[Command, str, list[str]]:
    """Return the command or group that ``argv`` starts with, its name, and the other arguments."""
    command, depth = ROOT, 0
    while depth < len(argv) and argv[depth] in command.subcommands:
        command, depth = command.subcommands[argv[depth]], depth + 1
    return command, " ".join(argv[:depth]), list(argv[depth:])
