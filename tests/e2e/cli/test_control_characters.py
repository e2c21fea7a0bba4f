"""No command obeys or drops a control character in a name."""

import re
import unicodedata

import pytest

from preflight_tui.command.parser import build_parser
from preflight_tui.command.registry import ROOT
from tests.support.command import preflight

NAME = "a\x1b[2J\r\n\x9b\u202ez"


def leaves(command=ROOT, path=()):
    for name, child in command.subcommands.items():
        yield from leaves(child, (*path, name)) if child.subcommands else [((*path, name), child)]


def assert_no_controls(outcome):
    text = outcome.out + outcome.err
    controls = {char for char in text if unicodedata.category(char) in ("Cc", "Cf")}
    assert controls <= {"\n"}, text
    assert not re.search(r"^\s*\\+x9b", text, re.MULTILINE), text  # the rest after a line feed
    return text


@pytest.mark.full_for(
    "help-search the manual",
    "validate-find errors in playbooks without contacting any target",
    "check-do a dry run: connect and show what a playbook would change",
    "state-list the tasks that were last applied to each target",
    "exec-run a shell command on targets, without a playbook",
    "screenshot-take screenshots of what targets are displaying",
    "wake-switch targets on with Wake-on-LAN",
    "stage-pack a playbook into bundles, for targets without a network",
    "plugin-show a plugin's params and capabilities",
    "plugin-create a working plugin and its test",
    "plugin-record the plugins' current checksums in plugins.lock",
    "completion-print a script that sets up tab completion in your shell",
    "action-show an action's inputs and tasks",
    "plugin-print the SDK's folder, for PYTHONPATH",
    "plugin-download Git plugins and dependencies for offline use",
    "schema-print a JSON Schema, so that your editor can check playbooks",
    "plan-list the tasks that a playbook would run, without connecting",
    "apply-run a playbook, and change whatever differs on the targets",
    "health-run a playbook's health checks, to see whether targets work",
    "retry-rerun the tasks that failed or did not finish in a past run",
    "runs-list the history of checks and applies, with their results",
    "attach-follow a run that is still in progress",
    "state-compare a playbook with what was last applied",
    "inventory-list the targets in the inventory",
    "facts-show the operating system and other details of targets",
    "doctor-troubleshoot a target's connection, login and prerequisites",
    "fetch-download logs and other files from targets",
    "secret-list the secrets of the project",
    "secret-generate a private key",
    "action-list the available actions",
    "plugin-start every plugin and show its version and status",
    "plugin-test that a plugin follows the plugin protocol",
    "plugin-run a plugin without a playbook, for debugging",
    "plugin-test a plugin against messages that --trace-wire recorded",
)
@pytest.mark.full_for("init-create a starter project with a sample playbook")
@pytest.mark.parametrize(("path", "command"), leaves(), ids=lambda value: str(value[0]))
def test_errors_of_every_command_escape_its_arguments(tmp_path, path, command):
    assert_no_controls(preflight(tmp_path, *path, "--" + NAME))
    if positionals := build_parser(command, "").positionals:
        assert_no_controls(preflight(tmp_path, *path, *[NAME] * len(positionals), alone=True))
