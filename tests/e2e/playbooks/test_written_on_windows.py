"""A project written on Windows, used on a POSIX controller."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from tests.support.command import preflight

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="needs a POSIX controller")


def write(folder: Path, **files: str) -> None:
    for name, text in files.items():
        path = folder / name.replace("__", "/").replace("_", ".")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")


def test_backslash_paths_work(tmp_path: Path) -> None:
    write(
        tmp_path,
        play_yml=f"import: ['rooms\\base.yml']\nvars: {{out: {tmp_path}/out}}\n"
        "tasks:\n  - file: {dest: '{{ out }}/a', src: '.\\files\\a.txt'}\n"
        "  - file: {dest: '{{ out }}/b', content_template: 'files\\a.txt'}\n"
        "  - file: {dest: '{{ out }}/c', content: secret:db, mode: '0600'}\n"
        "  - uses: media\\player\n",
        rooms__base_yml="tasks:\n  - directory: {path: '{{ out }}'}\n",
        files__a_txt="hi",
        actions__media__player__action_yml="tasks:\n  - directory: {path: '{{ out }}'}\n",
        preflight_yml="inventory: {hosts_file: 'lists\\hosts.csv'}\n"
        "secrets: {identity: '.\\keys\\own.txt'}\n",
        lists__hosts_csv="name,transport\nhere,local\n",
    )
    (tmp_path / "keys").mkdir()
    assert preflight(tmp_path, "secret", "identity", "generate", "--out", "keys/own.txt").code == 0
    encrypt = ("secret", "encrypt", "db", "--from-file", "files/a.txt")
    assert preflight(tmp_path, *encrypt).code == 0
    config = tmp_path / "preflight.yml"
    config.write_text(config.read_text().replace("secrets/db.age", "'secrets\\db.age'"))
    result = preflight(tmp_path, "apply", "play.yml")
    assert "tasks 1 ok, 4 changed; exit 0" in result.out, result.out + result.err
    assert {path.read_text() for path in (tmp_path / "out").iterdir()} == {"hi"}


def test_case_mismatch_in_file_names(tmp_path: Path) -> None:
    write(
        tmp_path,
        play_yml="import: [Rooms/Base.yml]\ntasks:\n  - file: {dest: /a, src: 'Files\\A.TXT'}\n",
        rooms__base_yml="tasks: []\n",
        files__a_txt="hi",
    )
    reported = preflight(tmp_path, "validate", "play.yml").err
    assert "looked for Rooms/Base.yml; did you mean rooms/base.yml?" in reported
    assert f"did you mean {tmp_path}/files/a.txt?" in reported


def test_leading_tilde_in_a_file_name_is_not_expanded(tmp_path: Path) -> None:
    (tmp_path / "~draft.txt").touch()
    tasks = "tasks:\n  - file: {dest: /a, src: ~draft.txt}\n  - file: {dest: /a, src: ~other.txt}\n"
    (tmp_path / "play.yml").write_text(tasks)
    (tmp_path / "preflight.yml").write_text(
        "inventory:\n  hosts: [{name: a, private_key: ~nobody-here/key}]\n"
    )
    result = preflight(tmp_path, "validate", "play.yml")
    assert result.code == 2
    assert "the private_key ~nobody-here/key of a was not found on the controller" in result.err
    assert "src '~other.txt' was not found on the controller" in result.err
    assert "~draft" not in result.err
