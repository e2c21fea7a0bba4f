"""The expensive tests of ``../test_legacy_playbooks.py``."""

from __future__ import annotations

from pathlib import Path
from textwrap import dedent

import pytest

from preflight_tui.command.main import run
from tests.e2e.playbooks.test_legacy_playbooks import project as project

PLAYBOOKS = {
    "a directory and a command, with the project's variables": """\
        name: first-steps
        description: For a start
        tasks:
          - name: A place to work
            directory: {path: "{{ vars.hall }}", ensure: present}
          - name: A greeting
            shell:
              cmd: /bin/sh
              args:
                - -c
                - printf 'Good morning\\n' > "{{ vars.welcome }}"
              creates: "{{ vars.welcome }}"
        """,
    "commands that clone and pull": """\
        tasks:
          - name: Get the pictures
            shell:
              cmd: git
              args: [clone, https://example.org/pictures.git, /srv/pictures]
              creates: /srv/pictures/.git
          - name: Get newer ones
            shell: {cmd: git, args: ["-C", /srv/pictures, pull, --ff-only]}
        """,
    "a plugin by its name, with tags and a condition": """\
        tasks:
          - name: Copy the films
            module: film_copy
            params: {source: "\\\\\\\\store\\\\films", target: "D:\\\\Films"}
            when: "{{ vars.copies }}"
            tags: ["films"]
        """,
    "depends_on with an id": """\
        tasks:
          - {name: The disk, id: disk, directory: {path: "D:\\\\Films", ensure: present}}
          - {name: The films, module: film_copy, depends_on: ["disk"], params: {}}
        """,
    "an import": """\
        name: hall
        import:
          - ./common.yml
        vars: {hall: "C:\\\\Hall"}
        tasks:
          - name: The hall's own
            directory: {path: "{{ vars.hall }}", ensure: present}
        """,
    "an action with inputs": """\
        tasks:
          - name: A shelf in the hall
            uses: exhibit/shelf
            with: {shelf: "./out/hall", note: lobby}
        """,
    "default become, with a bare variable name": """\
        defaults:
          become: {enabled: true, password: "{{ sudo_pw }}"}
        tasks:
          - name: A viewer
            system_package: {packages: [{name: feh, ensure: present}]}
          - name: Without them
            become: {enabled: false}
            shell: {cmd: id}
        """,
    "become another user for one task": """\
        tasks:
          - name: The account's own folder
            become: {user: "{{ vars.owner }}"}
            directory: {path: /home/kiosk/films, ensure: present}
        """,
    "project metadata and facts": """\
        tasks:
          - name: "{{ vars.preflight.project }} on {{ target.name }}"
            shell: {cmd: echo, args: ["{{ facts.disks[0].path }}", "{{ env.PATH }}"]}
            when: "{{ facts.os.init }}"
            ignore_errors: true
        """,
}


@pytest.mark.parametrize("title", PLAYBOOKS)
@pytest.mark.parametrize("command", ["validate", "plan"])
def test_legacy_playbook_is_accepted_unchanged(
    project: Path, command: str, title: str, capfd: pytest.CaptureFixture[str]
) -> None:
    playbook = project / "playbook.yml"
    playbook.write_text(dedent(PLAYBOOKS[title]), encoding="utf-8")
    plugins = ["--plugin-dir", str(project / "plugins")]
    assert run([command, str(playbook), *plugins], "preflight") == 0, capfd.readouterr().err
