"""The examples in each command's ``--help``. Only the help imports this module.

``tests/e2e/cli/test_usage_examples.py`` runs every example.
"""

from __future__ import annotations

from itertools import chain, zip_longest

from preflight_tui.command.registry import Command

_MAX_EXAMPLES = 3
_PARAMS = """--params '{"path": "/tmp/motd"}'"""

EXAMPLES: dict[str, dict[str, str]] = {
    "init": {
        "preflight init signage": "Create a project in the folder signage",
        "preflight init museum --example": "Copy the example museum into the folder museum",
    },
    "demo": {
        "preflight-tui demo": "Take a guided tour of a simulated fleet",
        "preflight-tui demo failures": "Play a recorded run in which some targets fail",
        "preflight demo": "Apply a harmless playbook to this computer, as text",
    },
    "help": {
        "preflight help rotate the screen": "Search the manual",
        "preflight help file": "Show the params of a module",
        "preflight help": "List the commands and the pages of the manual",
    },
    "validate": {
        "preflight validate site.yml": "Report the errors and warnings in a playbook",
        "preflight validate site.yml --strict": "Fail on warnings too, as in a CI job",
    },
    "plan": {
        "preflight plan site.yml": "List the tasks of each target",
        "preflight plan site.yml -t lobby --tags content": (
            "Show which tasks the tag content selects in the group lobby"
        ),
    },
    "check": {
        "preflight check site.yml": "Show what an apply would change",
        "preflight check site.yml -t lobby --save review.json": (
            "Check the group lobby, and save the changes for apply --reviewed"
        ),
        "preflight check site.yml --exit-code": "Detect drift: exit with 4 if anything differs",
    },
    "apply": {
        "preflight apply site.yml": "Apply a playbook to all its targets",
        "preflight apply site.yml -t lobby --tags content": (
            "Apply only the tasks with the tag content, to the group lobby"
        ),
        "preflight-tui apply site.yml --review": (
            "Review the changes in the console before they are made"
        ),
    },
    "health": {
        "preflight health site.yml": "Run a playbook's health checks on all its targets",
        "preflight health site.yml -t lobby": "Run the health checks only on the group lobby",
    },
    "retry": {
        "preflight retry": "Continue the newest apply where it failed or was cancelled",
        "preflight retry 7f3a -t lobby-1": (
            "Continue the run whose id ends in 7f3a, only on the target lobby-1"
        ),
    },
    "runs": {
        "preflight runs": "List the past runs of this project",
        "preflight runs --output json": "Print the list as JSON, for a script",
    },
    "changes": {
        "preflight changes -t lobby --since 7d": (
            "List the changes to the group lobby in the last seven days"
        ),
        "preflight changes welcome.txt": "Find out who changed a file",
        "preflight changes --since 30d --output csv > changes.csv": (
            "Export the last 30 days for a spreadsheet"
        ),
    },
    "attach": {
        "preflight-tui attach": "Open the console on the newest run in progress",
        "preflight attach 7f3a": "Follow the run whose id ends in 7f3a, as text",
    },
    "replay": {
        "preflight replay": "Print the output of the newest run",
        "preflight-tui replay 7f3a": "Open the console on the run whose id ends in 7f3a",
        "preflight replay --output junit > report.xml": "Write a JUnit report of the newest run",
    },
    "status": {
        "preflight status": "Show the last known status of all targets",
        "preflight status lobby --exit-code": (
            "Exit with 0 only if the group lobby is healthy and up to date"
        ),
        "preflight status --output html > status.html": "Write a status page for a browser",
    },
    "slides": {
        "preflight slides": "List what each screen should be showing now",
        "preflight slides --at '2027-03-02 14:30'": "List what each screen will show at that time",
    },
    "state.show": {
        "preflight state show": "List the tasks that were last applied to each target",
        "preflight state show lobby-1": "List the tasks of one target",
    },
    "state.diff": {
        "preflight state diff site.yml": "List the tasks that you have edited since the last apply",
        "preflight state diff site.yml -t lobby-1 --all": (
            "List the tasks of one target, including the unchanged tasks"
        ),
    },
    "inventory.list": {
        "preflight inventory list": "List the targets with their addresses and groups",
        "preflight inventory list --output json": "Print the list as JSON, for a script",
    },
    "inventory.show": {
        "preflight inventory show lobby-1": "Show a target's connection and variables",
        "preflight inventory show lobby-1 --output json": "Print them as JSON, for a script",
    },
    "facts": {
        "preflight facts lobby-1": "Show all facts of one target",
        "preflight facts --fact os.version,memory": "Compare two facts of all targets in a table",
        "preflight facts --output csv > facts.csv": "Export the facts for a spreadsheet",
    },
    "doctor": {
        "preflight doctor lobby-1": "Test the connection to a target, step by step",
        "preflight doctor > doctor.txt": "Test all targets, and save the report",
    },
    "exec": {
        "preflight exec -t lobby --read-only -- df -h /": "Show the free disk space in lobby",
        "preflight exec -t all --become -- whoami": "Run a command as root on all targets",
        """preflight exec -t lobby --module stat --params '{"path": "/etc/hosts"}'""": (
            "Run one module without a playbook"
        ),
    },
    "fetch": {
        "preflight fetch -t lobby-1 /etc/hosts": "Download a file into fetched/lobby-1",
        "preflight fetch -t all '~/logs/*.log' --dir logs": (
            "Download the logs of all targets into the folder logs"
        ),
    },
    "screenshot": {
        "preflight screenshot": "Take a screenshot of every target",
        "preflight screenshot lobby --dir shots": (
            "Save screenshots of the group lobby in the folder shots"
        ),
    },
    "watch": {
        "preflight watch": "Check all targets once, for example from cron",
        "preflight watch --every 5m": "Check every five minutes, until you press Ctrl-C",
        "preflight watch --test-alerts": "Send a test alert to each destination",
    },
    "wake": {
        "preflight wake": "Switch all targets on",
        "preflight wake lobby": "Switch the group lobby on",
    },
    "stage": {
        "preflight stage site.yml": "Write a bundle for each target into dist/bundles",
        "preflight stage site.yml -t lobby-1 --bundle-output-dir usb": (
            "Write the bundle of one target into the folder usb"
        ),
        "preflight stage site.yml --sign ~/.ssh/id_ed25519": "Sign the bundles with your SSH key",
    },
    "bundle.show": {
        "preflight bundle show dist/bundles/site-shop-linux-amd64.zip": (
            "Show a bundle's target, date and contents"
        ),
        "preflight bundle show dist/bundles/site-shop-linux-amd64.zip --output json": (
            "Print them as JSON, for a script"
        ),
    },
    "secret.list": {
        "preflight secret list": "List the names and files of the secrets",
        "preflight secret list --output json": "Print the list as JSON, for a script",
    },
    "secret.encrypt": {
        "preflight secret encrypt wifi": "Ask for a password, and store it as secret:wifi",
        "preflight secret encrypt tls-key --from-file server.key": "Encrypt a file",
        """printf %s "$TOKEN" | preflight secret encrypt token --from-stdin""": (
            "Encrypt a value in a script"
        ),
    },
    "secret.edit": {
        "preflight secret edit wifi": "Change a secret in your usual editor",
        "VISUAL=nano preflight secret edit wifi": "Change a secret in another editor",
    },
    "secret.show": {
        "preflight secret show wifi": "Print the value of a secret",
        "preflight secret show tls-key > server.key": "Decrypt a secret into a file",
    },
    "secret.rekey": {
        "preflight secret rekey": "Re-encrypt all secrets after you have edited the recipients",
        "preflight secret rekey wifi": "Re-encrypt only one secret",
    },
    "secret.identity.generate": {
        "preflight secret identity generate": "Create your private key, and print its public key",
        "preflight secret identity generate --out ~/ci-key.txt": (
            "Create an additional key, for example for a CI job"
        ),
    },
    "secret.identity.recipient": {
        "preflight secret identity recipient": "Print your public key, to send it to a colleague",
        "preflight secret identity recipient ~/ci-key.txt": "Print the public key of another key",
    },
    "action.list": {
        "preflight action list": "List the built-in actions and those of the project",
        "preflight action list --output json": "Print the list as JSON, for a script",
    },
    "action.info": {
        "preflight action info preflight/linux-kiosk": (
            "Show an action's inputs, and a task to copy"
        ),
        "preflight action info preflight/linux-kiosk --output json": (
            "Print them as JSON, for a script"
        ),
    },
    "action.fetch": {
        "preflight action fetch site.yml": "Download and pin the actions that a playbook uses",
        "preflight action fetch site.yml --update": (
            "Move the pins to the current commits of their tags and branches"
        ),
    },
    "plugin.list": {
        "preflight plugin list": "List the plugins that a playbook can use",
        "preflight plugin list --plugin-dir vendor": "Look for plugins in the folder vendor too",
    },
    "plugin.info": {
        "preflight plugin info motd": "Show the params of the plugin motd",
        "preflight plugin info vendor/preflight-plugin-clock": "Inspect a plugin by its path",
    },
    "plugin.verify": {
        "preflight plugin verify motd": "Test the plugin motd against an in-memory target",
        f"preflight plugin verify motd {_PARAMS}": "Test the plugin with your own params",
    },
    "plugin.new": {
        "preflight plugin new motd": "Create a Python plugin and its test in the folder plugins",
        "preflight plugin new motd --language node": "Create a plugin for Node",
    },
    "plugin.run": {
        f"preflight plugin run motd {_PARAMS}": "Show what motd would change on this computer",
        "preflight plugin run motd -t lobby-1 --params params.json --apply": (
            "Make the change on the target lobby-1, with the params from a file"
        ),
    },
    "plugin.sdk": {
        "preflight plugin sdk": "Print the folder, for the settings of your editor",
        """PYTHONPATH="$(preflight plugin sdk)" python3 -m pytest plugins""": (
            "Run the tests of your plugins"
        ),
    },
    "plugin.fetch": {
        "preflight plugin fetch": "Download all plugins and their dependencies",
        "preflight plugin fetch cms --update": (
            "Move the plugin cms to the current commit of its tag or branch"
        ),
    },
    "plugin.lock": {
        "preflight plugin lock": "Pin all plugins",
        "preflight plugin lock motd": "Update one pin after you have edited that plugin",
    },
    "plugin.replay": {
        "preflight plugin replay wire.ndjson --plugin motd": (
            "Test that the plugin motd still answers as it did in the recording"
        ),
        "preflight plugin replay wire.ndjson --plugin new/preflight-plugin-motd": (
            "Compare another version of the plugin with the recording"
        ),
    },
    "schema": {
        "preflight schema config > schemas/config.json": "Update the schema for preflight.yml",
        "preflight schema playbook --plugins > schemas/playbook.json": (
            "Update the schema for playbooks, including the params of your plugins"
        ),
    },
    "completion": {
        "source <(preflight completion bash)": "Enable completion in bash; add this to ~/.bashrc",
        "source <(preflight completion zsh)": (
            "Enable completion in zsh; add this to ~/.zshrc, after compinit"
        ),
    },
}
"""For each command's module: the lines to type, the most common first, and what each line does."""


def examples_of(command: Command) -> list[tuple[str, str]]:
    """Return a command's examples. A group of commands shows those of its first subcommands."""
    if not command.subcommands:
        return list(EXAMPLES[command.module].items())
    in_turns = zip_longest(*map(examples_of, command.subcommands.values()))
    return [example for example in chain(*in_turns) if example][:_MAX_EXAMPLES]


def format_examples(command: Command) -> str:
    """Return the section of ``--help``. Its lines are never wrapped, so that they can be copied."""
    return "examples:\n" + "\n".join(
        f"  # {purpose}\n  {line}\n" for line, purpose in examples_of(command)
    )
