"""No command obeys or drops a control character in a name."""

import json
import re
import unicodedata

import pytest

from preflight_tui.command.parser import build_parser
from preflight_tui.command.registry import ROOT
from tests.support.command import preflight

NAME = "a\x1b[2J\r\n\x9b\u202ez"
SHOWN = r"a\x1b[2J\r\n\x9b\u202ez"
HOST, HOST_SHOWN = "pc\x9b\u202ez", r"pc\x9b\u202ez"  # the inventory refuses the others


def leaves(command=ROOT, path=()):
    for name, child in command.subcommands.items():
        yield from leaves(child, (*path, name)) if child.subcommands else [((*path, name), child)]


def assert_no_controls(outcome):
    text = outcome.out + outcome.err
    controls = {char for char in text if unicodedata.category(char) in ("Cc", "Cf")}
    assert controls <= {"\n"}, text
    assert not re.search(r"^\s*\\+x9b", text, re.MULTILINE), text  # the rest after a line feed
    return text


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """A project that has been applied, with the name wherever it is allowed."""
    folder = tmp_path_factory.mktemp("names") / NAME
    (folder / "actions/own").mkdir(parents=True)
    host = {"name": HOST, "transport": "local", "vars": {NAME: NAME}}
    action = {"name": NAME, "tasks": [{"name": NAME, "shell": {"cmd": "true"}}]}
    write = {"dest": str(folder.parent / "out\x1b[2J"), "content": NAME}
    tasks = [
        {"name": NAME, "file": write, "tags": [NAME]},
        {"name": NAME, "uses": "own"},
        {"name": f"{NAME} fails", "shell": {"cmd": "false"}, "for_each": [NAME]},
    ]
    files = {
        "preflight.yml": {"inventory": {"hosts": [host]}},
        "actions/own/action.yml": action,
        f"{NAME}.yml": {"name": NAME, "tasks": tasks},
        "wrong.yml": {"tasks": [{"file": {"dest": "a", NAME: 1}}]},
    }
    for name, data in files.items():
        (folder / name).write_text(json.dumps(data))
    assert preflight(folder, "apply", f"{NAME}.yml").code == 1
    return folder


@pytest.mark.full_for(
    "doctor-pc\\\\x9b\\\\u202ez", "init NAME-a\\\\x1b[2J\\\\r\\\\n\\\\x9b\\\\u202ez"
)
@pytest.mark.parametrize(
    ("line", "shown"),
    [
        ("validate PLAYBOOK", SHOWN),
        ("validate wrong.yml", SHOWN),
        ("validate wrong.yml --output github", SHOWN),
        ("check wrong.yml --output junit", SHOWN),
        ("check wrong.yml --output markdown", SHOWN),
        ("plan PLAYBOOK", SHOWN),
        ("check PLAYBOOK -v", SHOWN),
        ("check PLAYBOOK --output markdown", SHOWN),
        ("apply PLAYBOOK --output junit", SHOWN),
        ("retry -q", SHOWN),
        ("replay", SHOWN),
        ("runs", SHOWN),
        ("status", HOST_SHOWN),
        ("state show", SHOWN),
        ("state diff PLAYBOOK", SHOWN),
        ("inventory list", HOST_SHOWN),
        (f"inventory show {HOST}", SHOWN),
        ("facts", "pc"),
        ("doctor", HOST_SHOWN),
        ("exec -t all -- echo answer", HOST_SHOWN),
        ("exec -q -t all -- true", HOST_SHOWN),
        ("action info own", SHOWN),
        ("plugin list", SHOWN),
        ("init NAME", SHOWN),
        ("plugin new demo --dir NAME", SHOWN),
        ("secret identity generate --out NAME.key", SHOWN),
    ],
)
def test_names_are_shown_escaped(project, line, shown):
    words = [word.replace("PLAYBOOK", "NAME.yml").replace("NAME", NAME) for word in line.split(" ")]
    text = assert_no_controls(preflight(project, *words))
    assert shown in (re.sub(r"\\(\W)", r"\1", text) if "markdown" in line else text)


@pytest.mark.full_for("init-create a starter project with a sample playbook")
@pytest.mark.parametrize(("path", "command"), leaves(), ids=lambda value: str(value[0]))
def test_errors_of_every_command_escape_its_arguments(tmp_path, path, command):
    assert_no_controls(preflight(tmp_path, *path, "--" + NAME))
    if positionals := build_parser(command, "").positionals:
        assert_no_controls(preflight(tmp_path, *path, *[NAME] * len(positionals), alone=True))
