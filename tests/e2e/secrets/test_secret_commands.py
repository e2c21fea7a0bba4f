"""The ``secret`` commands, checked against the real ``age`` in both directions."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.command import HEADLESS, environment, preflight
from tests.support.pty_command import PtyCommand
from tests.support.secret_project import decrypt, make_key

LICENCE = bytes(range(256)) * 4096  # exactly the size limit
CONFIG = "# our museum\nproject: hall  # the large one\n\ninventory:\n    hosts: []\n"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "preflight.yml").write_text(CONFIG)
    return tmp_path


def test_recipient_of_the_first_secret_does_not_replace_its_owner(
    folder: Path,
) -> None:
    own, other = make_key(folder, "own.txt"), make_key(folder, "other.txt")
    key_flags = ("--identity", "own.txt", "--recipient", other)
    result = preflight(
        folder, "secret", "encrypt", "db", "--from-stdin", *key_flags, stdin="hunter2"
    )
    assert result.code == 0
    assert preflight(folder, "secret", "show", "db").out == "hunter2"
    assert decrypt(folder / "secrets/db.age", folder / "other.txt") == b"hunter2"
    assert f"recipients: [{own}, {other}]" in (folder / "preflight.yml").read_text()


def test_passphrase_protected_age_key_is_unlocked(folder: Path) -> None:
    """This takes a few seconds, because scrypt is slow by design."""
    make_key(folder, "clear.txt")
    locking = PtyCommand(folder, ["age", "-p", "-o", "key.age", "clear.txt"], environment(folder))
    for question in ("Enter passphrase", "Confirm passphrase"):
        locking.until(question)
        locking.type("open sesame\n")
    assert locking.end() == 0, locking.shown
    args = ("secret", "encrypt", "db", "--from-stdin", "--identity", "clear.txt")
    assert preflight(folder, *args, stdin="hunter2").code == 0
    config = (folder / "preflight.yml").read_text()
    (folder / "preflight.yml").write_text(config.replace("clear.txt", "key.age"))
    showing = PtyCommand(folder, [HEADLESS, "secret", "show", "db"], environment(folder))
    showing.until("Passphrase of the identity")
    showing.type("open sesame\n")
    assert showing.end() == 0, showing.shown
    assert showing.shown.endswith("hunter2\r\n")
    assert "sesame" not in showing.shown


def test_user_cannot_lock_themselves_out(folder: Path) -> None:
    own, other = make_key(folder, "own.txt"), make_key(folder, "other.txt")
    args = ("secret", "encrypt", "db", "--from-stdin", "--identity", "own.txt")
    preflight(folder, *args, stdin="hunter2")
    before = (folder / "secrets/db.age").read_bytes()
    config = (folder / "preflight.yml").read_text()
    (folder / "preflight.yml").write_text(config.replace(own, other))
    result = preflight(folder, "secret", "edit", "db", env=environment(folder, EDITOR="no-editor"))
    assert f"add {own} to the recipients" in result.err
    (folder / "preflight.yml").write_text(config)
    result = preflight(folder, "secret", "rekey", "--recipient", other)
    assert result.code == 2
    assert f"you would lose access to 'db': add {own} to the recipients" in result.err
    assert (folder / "secrets/db.age").read_bytes() == before
    result = preflight(folder, "secret", "rekey", "--recipient", other, "--identity", "other.txt")
    assert result.code == 0, result.err
    assert preflight(folder, "secret", "show", "db").out == "hunter2"
    with pytest.raises(subprocess.CalledProcessError):
        decrypt(folder / "secrets/db.age", folder / "own.txt")


@pytest.mark.parametrize(
    ("args", "message"),
    [
        (["encrypt", "db", "--from-stdin", "--recipient", "x"], "expected a public key"),
        (["encrypt", "db", "--from-file", "nowhere"], "nowhere: No such file"),
        (["encrypt", "db"], "Value of db is required, but there is no terminal: use --from-stdin"),
        (["show", "db"], "secret 'db' not found in preflight.yml; create it with"),
        (["edit", "db"], "secret 'db' not found in preflight.yml; create it with"),
        (["rekey", "db", "--recipient", "age1x"], "apply to all secrets: omit the names"),
        (["identity", "recipient"], "no key to decrypt secrets"),
    ],
)
def test_invalid_command_is_reported_and_changes_nothing(
    folder: Path, args: list[str], message: str
) -> None:
    result = preflight(folder, "secret", *args, alone=True)
    assert result.code == 2
    assert message in result.err
    assert (folder / "preflight.yml").read_text() == CONFIG
    assert not (folder / "secrets").exists()
    assert not (folder / "home/.config/preflight/key.txt").exists()


def editor(folder: Path, script: str) -> dict[str, str]:
    """Return an environment whose ``EDITOR`` runs ``script`` and has arguments."""
    (folder / "my editor").write_text(
        f"import os, pathlib, sys\npath = pathlib.Path(sys.argv[2])\n{script}\n"
    )
    command = f"{sys.executable} '{folder / 'my editor'}' --wait"
    return environment(folder, EDITOR=command, XDG_RUNTIME_DIR=str(folder / "run"))


@pytest.fixture
def db(folder: Path) -> Path:
    make_key(folder, "own.txt")
    (folder / "run").mkdir()
    args = ("secret", "encrypt", "db", "--from-stdin", "--identity", "own.txt")
    assert preflight(folder, *args, stdin="hunter2").code == 0
    return folder


def test_edit_uses_a_private_directory_and_removes_it(db: Path) -> None:
    shown = "print(oct(path.parent.stat().st_mode), path)"
    script = f"{shown}\npath.write_text(path.read_text() + '3\\n')"
    result = preflight(db, "secret", "edit", "db", env=editor(db, script))
    assert result.code == 0, result.err
    assert f"0o40700 {db}/run/preflight-secret-" in result.out
    assert decrypt(db / "secrets/db.age", db / "own.txt") == b"hunter23"
    assert not list((db / "run").iterdir())


def test_concurrent_edits_are_both_kept(db: Path) -> None:
    other = [HEADLESS, "secret", "encrypt", "db", "--from-stdin"]
    script = f"import subprocess; subprocess.run({other}, input=b'theirs'); path.write_text('mine')"
    result = preflight(db, "secret", "edit", "db", env=editor(db, script))
    assert result.code == 2
    assert "db was changed by someone else; your version was saved as db-2" in result.err
    assert decrypt(db / "secrets/db.age", db / "own.txt") == b"theirs"
    assert preflight(db, "secret", "show", "db-2").out == "mine"


def test_binary_secret_is_not_printed_to_a_terminal(db: Path) -> None:
    (db / "licence").write_bytes(LICENCE)
    assert preflight(db, "secret", "encrypt", "licence", "--from-file", "licence").code == 0
    argv = [HEADLESS, "secret", "show", "licence"]
    env = environment(db)
    shown = subprocess.run(argv, cwd=db, env=env, capture_output=True, check=True).stdout
    assert shown == LICENCE
    terminal = PtyCommand(db, argv, env)
    assert terminal.end() == 2
    assert "is binary" in terminal.shown
    assert "preflight secret show licence > FILE" in terminal.shown


@pytest.mark.parametrize(
    ("script", "code", "message"),
    [
        ("", 0, "nothing was changed in db"),
        ("path.write_text('x'); sys.exit(3)", 2, "the editor exited with 3: db is unchanged"),
    ],
)
def test_unsuccessful_edit_changes_nothing(db: Path, script: str, code: int, message: str) -> None:
    result = preflight(db, "secret", "edit", "db", env=editor(db, script))
    assert (result.code, message in result.err) == (code, True), result.err
    assert decrypt(db / "secrets/db.age", db / "own.txt") == b"hunter2"
    assert not list((db / "run").iterdir())


def test_prompt_asks_twice_without_echo(db: Path) -> None:
    for second, code in (("other", 2), ("correct horse", 0)):
        terminal = PtyCommand(db, [HEADLESS, "secret", "encrypt", "new"], environment(db))
        terminal.until("Value of new: ")
        terminal.type("correct horse\n")
        terminal.until("Enter it again: ")
        terminal.type(f"{second}\n")
        assert terminal.end() == code, terminal.shown
        assert "horse" not in terminal.shown
        assert "--from-stdin" not in terminal.shown
    assert decrypt(db / "secrets/new.age", db / "own.txt") == b"correct horse"
