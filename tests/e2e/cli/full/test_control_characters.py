"""The expensive tests of ``../test_control_characters.py``."""

import json
import re

import pytest

from tests.e2e.cli.test_control_characters import NAME, assert_no_controls
from tests.support.command import preflight

SHOWN = r"a\x1b[2J\r\n\x9b\u202ez"
HOST, HOST_SHOWN = "pc\x9b\u202ez", r"pc\x9b\u202ez"  # the inventory refuses the others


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
