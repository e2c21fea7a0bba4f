"""``validate`` and ``plan`` accept every construct in the manual of Preflight 1.0.

The playbooks were written for this test, along with the plugins, variables and actions they use.
"""

from __future__ import annotations

from pathlib import Path
from textwrap import dedent

import pytest

from preflight_tui.command.main import run

PROJECT = """\
    project: museum
    environment: test
    vars: {welcome: hello.txt, hall: /srv/hall, copies: "yes", sudo_pw: x, owner: kiosk}
    """
ACTION = """\
    name: exhibit/shelf
    version: "2.1.0"
    description: A folder and a note in it
    author: exhibits
    defaults: {become: {enabled: false}}
    inputs:
      shelf: {type: path, required: true, description: Where it is}
      note: {type: string, default: empty}
      count: {type: int, default: 1}
      tidy: {type: bool, default: false}
    tasks:
      - name: The shelf
        directory: {path: "{{ vars.shelf }}", ensure: present}
      - name: The note
        shell:
          cmd: /bin/sh
          args: [-c, 'echo "{{ vars.note }} {{ vars.count }}" > "{{ vars.shelf }}/note"']
          creates: "{{ vars.shelf }}/note"
        when: "{{ vars.tidy }}"
    """


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("museum")
    (folder / "preflight.yml").write_text(dedent(PROJECT))
    common = "vars: {hall: /srv/common}\ntasks: [{name: Common, shell: {cmd: echo}}]\n"
    (folder / "common.yml").write_text(common)
    action = folder / "actions" / "exhibit" / "shelf" / "action.yml"
    action.parent.mkdir(parents=True)
    action.write_text(dedent(ACTION))
    plugin = folder / "plugins" / "preflight-plugin-film_copy"
    plugin.parent.mkdir()
    plugin.write_text("#!/bin/sh\nexit 1\n")
    plugin.chmod(0o755)
    return folder


@pytest.mark.parametrize(
    ("task", "expected"),
    [
        ("service: {name: x, state: sideways}", "state: must be one of disabled, reloaded, "),
        ("reboot: {timeout: abc}", "/tasks/0/reboot/timeout: must be"),
        ("environment: {name: A, scope: user}", "value"),
        ("shell: {}", "set either script or cmd"),
        ("1: x", 'a key must be a string: write "1" in quotes'),
        ("shell: {cmd: [x}", "invalid YAML"),
    ],
)
def test_invalid_legacy_playbook_is_rejected_with_its_location(
    project: Path, task: str, expected: str, capfd: pytest.CaptureFixture[str]
) -> None:
    (project / "playbook.yml").write_text(f"tasks:\n  - name: one\n    {task}\n")
    assert run(["validate", str(project / "playbook.yml")], "preflight") == 2
    assert expected in capfd.readouterr().err


@pytest.mark.parametrize(
    "task",
    [
        "reboot: {timeout: '{{ facts.hostname }}'}",
        "environment: {name: A, ensure: absent}",
        "reboot: {}",
        "registry: {path: 'HKCU:\\x', ensure: absent}\n    when: facts.os.family == 'windows'",
    ],
)
def test_target_dependent_values_are_accepted(project: Path, task: str) -> None:
    (project / "playbook.yml").write_text(f"tasks:\n  - name: one\n    {task}\n")
    assert run(["plan", str(project / "playbook.yml")], "preflight") == 0
