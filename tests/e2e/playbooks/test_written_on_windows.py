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
