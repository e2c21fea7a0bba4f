"""The expensive tests of ``../ci/test_loader.py``."""

from __future__ import annotations

import contextlib
import json
from pathlib import Path

import msgspec
import pytest
from hypothesis import given, settings

from preflight.errors import ConfigError
from preflight.module_support.builtin import Builtin
from preflight.modules.file import FileParams
from tests.support.nested import nested
from tests.support.playbooks import load_playbook
from tests.unit.preflight.project.playbook.ci.test_loader import BUILTINS, problems


@pytest.mark.parametrize(
    ("task", "expected"),
    [
        ("{run: , cmd: x}", "unknown key 'cmd': indent it under 'run'"),
        ("{module: run, params: {cmd: x}, loud: true}", "indent it under 'params'"),
        ("{run: {cmd: x}, vars: {a: 1}}", "unknown key 'vars': tasks have no variables: define"),
        (
            "{pause: {seconds: 1}}",
            "unknown key 'pause': to wait for a time, write `shell: {cmd: sleep",
        ),
        ("{run: {cmd: x}, notify: y}", "unknown key 'notify': list the handler as a later task"),
        ("{run: {cmd: x}, serial: 1}", "unknown key 'serial': write `throttle: 1` on a task"),
        ("{run: {cmd: x}, always: []}", "each with `always: true`"),
        ("{run: {cmd: x}, rescue: []}", "unknown key 'rescue': write `ignore_errors: true`"),
        ("{run: {cmd: x}, delegate_to: y}", "unknown key 'delegate_to': a task always runs on"),
    ],
)
def test_misplaced_key_gets_a_hint(tmp_path: Path, task: str, expected: str) -> None:
    assert expected in problems(tmp_path, f"tasks: [{task}]")[-1]


@settings(max_examples=50, deadline=None)
@given(
    nested(
        [None, True, False, 0, 7, "x", "{{ vars.a }}", "{{"],
        ["tasks", "name", "run", "cmd", "when", "become", "id", "vars"],
        most=4,
    )
)
def test_any_document_is_a_playbook_or_a_config_error(
    tmp_path_factory: pytest.TempPathFactory, document: object
) -> None:
    path = tmp_path_factory.mktemp("any") / "play.yml"
    path.write_bytes(msgspec.json.encode(document))
    with contextlib.suppress(ConfigError):
        assert load_playbook(path, builtins=BUILTINS, find_action=Path).path == path


@pytest.mark.parametrize(
    ("template", "is_text"),
    [
        ("name={{ vars.a }}\nkey={{ secret('k') }}\n", True),
        ("two\nlines", True),
        ("{{ secret('license') }}", True),
        ("port={{ vars.a }}", True),
        ("Welcome to {{ vars.a }}", True),
        ("Ways to {{ vars.a }}", False),  # there is such a file
        ("motd", False),
        ("my show.conf", False),
        ("{{ vars.a }}", False),
        ("{{ vars.a }}-motd", False),
        ("My Show/{{ vars.a }}.conf", False),
        ("C:\\My Show\\{{ vars.a }}", False),
    ],
)
def test_content_template_may_be_inline_text(tmp_path: Path, template: str, is_text: bool) -> None:
    task = {"file": {"dest": "/x", "content_template": template}}
    (tmp_path / "Ways to hall").touch()
    path = tmp_path / "play.yml"
    path.write_text(json.dumps({"name": "p", "tasks": [task]}))
    read = load_playbook(path, builtins={"file": Builtin(FileParams, None)}, find_action=Path)
    key = "content" if is_text else "content_template"
    assert read.tasks[0].params == {"dest": "/x", key: template}
