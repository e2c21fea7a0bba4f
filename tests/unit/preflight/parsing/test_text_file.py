"""Encodings and pasted characters are accepted, or the error names the cause."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.errors import ConfigError
from preflight.modules import BUILTINS
from preflight.project.inventory.loader import find_project
from tests.support.playbooks import load_playbook

TEXT = "name: Müller\ntasks:\n  - name: eins\n    shell: {cmd: echo}\n"


def read(folder: Path, raw: bytes) -> list[str]:
    path = folder / "play.yml"
    path.write_bytes(raw)
    playbook = load_playbook(path, builtins=BUILTINS, find_action=Path)
    return [playbook.name, *(task.name for task in playbook.tasks)]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be"])
@pytest.mark.parametrize(("end", "last"), [("\n", ""), ("\r\n", ""), ("\r\n", "\x1a\x1a")])
def test_byte_order_mark_is_accepted(tmp_path: Path, encoding: str, end: str, last: str) -> None:
    mark = "\ufeff" if encoding in ("utf-16-le", "utf-16-be") else ""
    raw = (mark + TEXT.replace("\n", end) + last).encode(encoding)
    assert read(tmp_path, raw) == ["Müller", "eins"]


@pytest.mark.parametrize(
    ("text", "line", "expected"),
    [
        (TEXT.replace("tasks:", "tasks\u00a0:"), 2, "only looks like a space"),
        (TEXT.replace("- name: ", "- name:\u00a0"), 3, "only looks like a space"),
        (TEXT.replace("shell: ", "shell:\u202f"), 4, "only looks like a space"),
        (f"```yaml\n{TEXT}```\n", 1, "``` is a Markdown code fence"),
        (f"{TEXT}```\n", 5, "``` is a Markdown code fence"),
        (TEXT.replace("- name: ", "- name: \x07"), 3, "invisible control character 0x07"),
        (TEXT.replace("\n", "\r\n").replace("{", "\x1a{"), 4, "control character 0x1a"),
    ],
)
def test_paste_artifacts_are_reported(tmp_path: Path, text: str, line: int, expected: str) -> None:
    with pytest.raises(ConfigError) as caught:
        read(tmp_path, text.encode())
    assert any(
        problem.line == line and expected in problem.message for problem in caught.value.problems
    ), caught


def test_values_may_contain_unusual_spaces(tmp_path: Path) -> None:
    raw = TEXT.replace("eins", "'a:\u00a0b'").encode()
    assert read(tmp_path, raw) == ["Müller", "a:\u00a0b"]


def test_quoted_port_is_accepted(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_bytes(
        "inventory: {hosts: [{name: a, port: '2222', jump: {address: b, port: '23'}}]}".encode(
            "utf-16"
        )
    )
    (host,) = find_project(tmp_path).hosts
    assert host.port == 2222
    text = "inventory: {hosts: [{name: a, port: '99999'}, {name: b, prt: 2}]}"
    (tmp_path / "preflight.yml").write_text(text)
    with pytest.raises(ConfigError) as caught:
        find_project(tmp_path)
    assert "must be a port from 1 to 65535, got 99999" in str(caught.value)
