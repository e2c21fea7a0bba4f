"""The expensive tests of ``../test_key_changes.py``."""

import asyncio

import pytest

from preflight.watch.watcher import Watcher, WatchRequest
from tests.e2e.secrets.test_key_changes import edit_config, mismatches, store
from tests.support.secret_project import decrypt, encrypt, make_key, make_project, ssh_key


@pytest.mark.parametrize("writer", ["encrypt", "edit", "rekey"])
def test_replaced_recipient_asks_for_a_rekey(tmp_path, writer):
    make_project(tmp_path, {"db": "x"})
    lost, new = make_key(tmp_path, "lost"), make_key(tmp_path, "new")
    store(tmp_path).add("db", b"x", recipients=[lost])
    if writer == "edit":
        store(tmp_path).change("db", b"x", b"x")
    elif writer == "rekey":
        store(tmp_path).rekey([])
    edit_config(tmp_path, lost, new)
    assert "secret rekey db" in str(mismatches(tmp_path))
    store(tmp_path).rekey([])
    assert not mismatches(tmp_path)
    assert decrypt(tmp_path / "secrets/db.age", tmp_path / "new") == b"x"


@pytest.mark.parametrize("change", ["replaced", "renamed", "removed", "locked"])
def test_watcher_follows_a_new_key_or_keeps_the_last(tmp_path, monkeypatch, change):
    watch = {"alerts": {"log": {"command": ["true", "secret:db"]}}}
    inventory = {"hosts": [{"name": "here", "transport": "local"}]}
    make_project(tmp_path, {"db": "rosebud"}, watch=watch, inventory=inventory)
    key, new = tmp_path / "key.txt", tmp_path / "new"
    monkeypatch.chdir(tmp_path)
    watcher = Watcher(WatchRequest(), pytest.fail)
    if change in {"replaced", "renamed"}:
        encrypt("rosebud", tmp_path / "secrets/db.age", make_key(tmp_path, "new"))
    elif change == "locked":
        ssh_key(new, "sesame")
    key.unlink()
    if change == "renamed":
        edit_config(tmp_path, "key.txt", "new")
    elif change != "removed":
        new.rename(key)

    async def errors_of_two_passes():
        errors = [(await watcher.make_pass()).errors for _ in range(2)]
        await watcher.close()
        return errors

    watcher.start()
    assert asyncio.run(errors_of_two_passes()) == [[], []]
