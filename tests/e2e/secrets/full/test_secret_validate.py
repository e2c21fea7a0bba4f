"""The expensive tests of ``../test_secret_validate.py``."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from tests.support.command import preflight
from tests.support.secret_project import encrypt, make_key, make_project


@pytest.mark.parametrize("armor", [False, True])
def test_recipient_count_mismatch_is_reported(tmp_path: Path, armor: bool) -> None:
    own = make_project(tmp_path, {"db": "hunter2", "wifi": "x"})
    left = make_key(tmp_path, "left.txt")
    encrypt("hunter2", tmp_path / "secrets/db.age", own, left, armor=armor)
    (tmp_path / "site.yml").write_text("tasks: [{directory: {path: /tmp}}]\n")
    result = preflight(tmp_path, "validate", "site.yml")
    message = (
        "the secret 'db' is encrypted for 2 keys, but the project lists 1: run preflight secret"
    )
    assert f"{message} rekey db [" in result.err
    assert "'wifi'" not in result.err
    assert preflight(tmp_path, "secret", "rekey", "db").code == 0
    assert "is encrypted for" not in preflight(tmp_path, "validate", "site.yml").err


def test_a_single_recipient_is_one_key(tmp_path: Path) -> None:
    own = make_project(tmp_path, {"db": "hunter2"})
    config = tmp_path / "preflight.yml"
    settings = yaml.safe_load(config.read_text())
    settings["secrets"]["recipients"] = [own, make_key(tmp_path, "new.txt")]
    config.write_text(yaml.safe_dump(settings))
    (tmp_path / "site.yml").write_text("tasks: [{directory: {path: /tmp}}]\n")
    assert "is encrypted for 1 key, but" in preflight(tmp_path, "validate", "site.yml").err


def test_strict_needs_no_key(tmp_path: Path) -> None:
    make_project(tmp_path, {"a": "x"})
    (tmp_path / "key.txt").unlink()
    (tmp_path / "site.yml").write_text("tasks: [{file: {dest: /x, content: secret:a, mode: 0600}}]")
    result = preflight(tmp_path, "validate", "site.yml", "--strict")
    assert (result.code, result.err) == (0, "")
    assert "secrets not decrypted (no key)" in result.out
