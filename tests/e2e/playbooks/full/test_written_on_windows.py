"""The expensive tests of ``../test_written_on_windows.py``."""

from __future__ import annotations

from pathlib import Path

from tests.e2e.playbooks.test_written_on_windows import pytestmark as pytestmark
from tests.e2e.playbooks.test_written_on_windows import write
from tests.support.command import preflight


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
