"""Nobody is locked out of a secret, or left in, without a word."""

import pytest

from preflight import new_machine
from preflight.secrets.prompts import no_prompt
from preflight.secrets.store import SecretStore
from preflight.validation.secrets import recipient_mismatches
from preflight.watch.watcher import Watcher, WatchRequest
from tests.support.command import preflight
from tests.support.secret_project import encrypt, make_key, make_project, ssh_key

ENCRYPT = ("secret", "encrypt", "db", "--from-stdin")


def store(folder):
    return SecretStore(folder, no_prompt, "")


def edit_config(folder, old, new):
    config = folder / "preflight.yml"
    assert old in config.read_text()
    config.write_text(config.read_text().replace(old, new))


def mismatches(folder):
    return list(recipient_mismatches(store(folder).vault))


def test_first_secret_for_a_colleague_alone_warns(tmp_path):
    (tmp_path / "preflight.yml").write_text("project: hall\n")
    own = preflight(tmp_path, "secret", "identity", "generate").out.split()[-1]
    result = preflight(tmp_path, *ENCRYPT, "--recipient", make_key(tmp_path), stdin="rosebud")
    assert result.code == 0
    assert f"warning: your key cannot decrypt 'db': add {own} " in result.err


def test_second_key_in_a_project_warns(tmp_path):
    encrypt("x", tmp_path / "old.age", make_key(tmp_path))
    (tmp_path / "preflight.yml").write_text("secrets: {entries: {old: {file: old.age}}}\n")
    assert "decrypts 'db', but not 'old'" in preflight(tmp_path, *ENCRYPT, stdin="rosebud").err


def test_missing_key_warns_and_a_locked_one_is_not_tried(tmp_path):
    make_project(tmp_path, {"db": "x"})
    (tmp_path / "key.txt").unlink()
    assert "cannot decrypt 'sudo'" in new_machine.encrypt_sudo_password(tmp_path, "x", no_prompt)[1]
    ssh_key(tmp_path / "locked", "sesame")
    assert SecretStore(tmp_path, pytest.fail, "").lockout_warning("db", "locked") == ""


def test_new_comment_or_rekey_by_another_tool_needs_no_rekey(tmp_path):
    own = make_project(tmp_path, {"db": "x"})
    anna, new = ssh_key(tmp_path / "anna"), make_key(tmp_path, "new")
    store(tmp_path).add("db", b"x", recipients=[anna])
    edit_config(tmp_path, "anna@laptop", "anna@desk")
    assert not mismatches(tmp_path)
    edit_config(tmp_path, own, new)
    encrypt("x", tmp_path / "secrets/db.age", new, anna)
    assert not mismatches(tmp_path)


async def test_watcher_keeps_its_key_through_passes_that_need_none(tmp_path, monkeypatch):
    watch = {"alerts": {"log": {"command": ["true", "secret:db"]}}}
    inventory = {"hosts": [{"name": "here", "transport": "local"}]}
    make_project(tmp_path, {"db": "rosebud"}, watch=watch, inventory=inventory)
    monkeypatch.chdir(tmp_path)
    watcher = Watcher(WatchRequest(), pytest.fail)
    watcher.start()
    (tmp_path / "key.txt").unlink()
    try:
        edit_config(tmp_path, "secret:db", "nothing secret")
        for _ in range(2):  # the first pass does not reload
            await watcher.make_pass()
        edit_config(tmp_path, "nothing secret", "secret:db")
        assert (await watcher.make_pass()).errors == []
    finally:
        await watcher.close()
