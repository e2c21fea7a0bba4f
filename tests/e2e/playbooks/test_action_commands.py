"""The ``action`` commands, and runs that use remote actions."""

from __future__ import annotations

from collections.abc import Generator
from pathlib import Path

import pytest

from tests.support.command import preflight
from tests.support.git_server import GitServer, git_server

INNER = """\
description: Inner
inputs: {place: {type: path, required: true, description: where}}
tasks:
  - file: {dest: '{{ place }}', src: text}
"""


@pytest.fixture
def server(tmp_path: Path) -> Generator[GitServer]:
    with git_server(tmp_path / "repositories") as server:
        server.configure(tmp_path / "home")
        server.commit("org/repo", {"a/action.yml": INNER, "a/text": "hello"}, "v1")
        outer = tmp_path / "actions" / "outer" / "action.yml"
        outer.parent.mkdir(parents=True)
        uses = f"{server.host}/org/repo/a@v1"
        outer.write_text(
            f"description: Outer\ntasks:\n  - name: In\n    uses: {uses}\n"
            f"    with: {{place: {tmp_path}/made}}\n"
        )
        (tmp_path / "preflight.yml").write_text("{}\n")
        (tmp_path / "play.yml").write_text("tasks: [{uses: outer}]\n")
        yield server


def test_ssh_is_tried_when_https_is_refused(server: GitServer, tmp_path: Path) -> None:
    server.requires_password = True
    over_ssh = f'[url "{server.root}/"]\n\tinsteadOf = ssh://git@git.test/\n'
    over_https = f'[url "http://{server.host}/"]\n\tinsteadOf = https://git.test/\n'
    server.configure(tmp_path / "home", over_ssh + over_https + "[safe]\n\tdirectory = *\n")
    result = preflight(tmp_path, "action", "fetch", "git.test/org/repo/a@v1")
    assert result.code == 0, result.err
    assert server.requests
