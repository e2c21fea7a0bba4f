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
    "list": Command("list the targets", "inventory.list"),
    "show": Command("show a target's variables and where each value comes from", "inventory.show"),
}
_PLUGIN = {
    "list": Command("start every plugin and show its version and status", "plugin.list"),
    "info": Command("show a plugin's params and capabilities", "plugin.info"),
    "verify": Command("test a plugin against the protocol", "plugin.verify"),
    "new": Command("create a working plugin and its test", "plugin.new"),
    "run": Command("run a plugin without a playbook, for debugging", "plugin.run"),
    "sdk": Command("print the SDK's folder, for PYTHONPATH", "plugin.sdk"),
    "fetch": Command("download Git plugins and dependencies for offline use", "plugin.fetch"),
    "lock": Command("record the plugins' current checksums in plugins.lock", "plugin.lock"),
    "replay": Command("compare a plugin's responses with a wire trace", "plugin.replay"),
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
    "show": Command("show what was last applied to targets", "state.show"),
    "diff": Command("compare a playbook with what was last applied", "state.diff"),
}
_BUNDLE = {"show": Command("show a bundle's contents and target", "bundle.show")}
GROUPS = {
    "get started": {
        "init": Command("create a small working project", "init"),
        "demo": Command("take a tour of 24 simulated kiosks on this machine", "demo"),
        "help": Command("search the manual", "help"),
    },
    "run playbooks": {
        "validate": Command("find errors in playbooks without contacting any target", "validate"),
        "plan": Command("list each target's tasks in order, without contacting it", "plan"),
        "check": Command("show what a playbook would change, and change nothing", "check"),
        "apply": Command("run a playbook: check every task and change what differs", "apply"),
        "health": Command("run a playbook's health checks, and change nothing", "health"),
        "retry": Command("run the tasks that a past run did not complete", "retry"),
    },
    "follow runs": {
        "runs": Command("list past runs, newest first", "runs"),
        "attach": Command("open the console on a run in progress", "attach"),
        "replay": Command("show a past run again", "replay"),
        "status": Command(
            "show the last known status of targets, without contacting any", "status"
        ),
        "slides": Command("say which slides each screen shows, without contacting any", "slides"),
        "state": Command("inspect what was last applied", subcommands=_STATE),
    },
    "work with targets": {
        "inventory": Command("inspect the targets in preflight.yml", subcommands=_INVENTORY),
        "facts": Command("gather and show facts about targets", "facts"),
        "doctor": Command("diagnose a target's connection and prerequisites", "doctor"),
        "exec": Command("run one command on targets", "exec"),
        "fetch": Command("copy logs and other files from targets", "fetch"),
        "screenshot": Command("capture the screens of targets", "screenshot"),
        "watch": Command("send alerts about offline, unhealthy and drifted targets", "watch"),
        "wake": Command("switch targets on with Wake-on-LAN", "wake"),
    },
    "work offline": {
        "stage": Command("write an offline bundle for each target", "stage"),
        "bundle": Command("inspect bundles", subcommands=_BUNDLE),
    },
    "manage the project": {
        "secret": Command("manage encrypted passwords and keys", subcommands=_SECRET),
        "action": Command("inspect and fetch actions (reusable task lists)", subcommands=_ACTION),
        "plugin": Command("inspect, create and test plugins", subcommands=_PLUGIN),
        "schema": Command("print a JSON Schema for editors", "schema"),
        "completion": Command("print a shell completion script", "completion"),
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
