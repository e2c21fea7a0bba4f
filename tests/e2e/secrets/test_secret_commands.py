"""The ``secret`` commands, checked against the real ``age`` in both directions."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.command import HEADLESS, environment, preflight
from tests.support.disk import full_disk
from tests.support.pty_command import PtyCommand
from tests.support.secret_project import decrypt, encrypt, make_key

LICENCE = bytes(range(256)) * 4096  # exactly the size limit
CONFIG = "# our museum\nproject: hall  # the large one\n\ninventory:\n    hosts: []\n"


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "preflight.yml").write_text(CONFIG)
    return tmp_path


def test_full_disk_leaves_no_partial_key(folder: Path) -> None:
    env = environment(folder, PYTHONDONTWRITEBYTECODE="1")  # it would be cut off
    with full_disk(20):
        generated = preflight(folder, "secret", "identity", "generate", "--out", "own.txt", env=env)
    assert (generated.code, generated.err) == (2, "own.txt: File too large\n")
    assert not (folder / "own.txt").exists()


def test_generate_encrypt_share_and_rekey(folder: Path) -> None:
    generated = preflight(folder, "secret", "identity", "generate", "--out", "keys/own.txt")
    path, own = generated.out.split()
    assert (folder / path).stat().st_mode & 0o777 == 0o600
    again = preflight(folder, "secret", "identity", "generate", "--out", "keys/own.txt")
    assert again.code == 2
    assert "already exists" in again.err

    args = ("secret", "encrypt", "db", "--from-stdin", "--identity", "keys/own.txt")
    assert preflight(folder, *args, stdin="hunter2\n").code == 0
    assert decrypt(folder / "secrets/db.age", folder / path) == b"hunter2"
    config = (folder / "preflight.yml").read_text()
    assert config == (
        f"{CONFIG}secrets:\n  identity: keys/own.txt\n  recipients: [{own}]\n"
        "  entries:\n    db: {file: secrets/db.age}\n"
    )
    assert preflight(folder, "secret", "show", "db").out == "hunter2"
    assert preflight(folder, "secret", "identity", "recipient").out.strip() == own

    other = make_key(folder, "other.txt")
    args = ("secret", "encrypt", "key file", "--from-file", "keys/own.txt", "--recipient", other)
    assert preflight(folder, *args).code == 0
    data = (folder / path).read_bytes()
    assert decrypt(folder / "secrets/key-file.age", folder / "other.txt") == data
    with pytest.raises(subprocess.CalledProcessError):
        decrypt(folder / "secrets/db.age", folder / "other.txt")
    result = preflight(folder, "secret", "rekey")
    assert result.out.split("\n") == ["db", "key file", ""]
    assert decrypt(folder / "secrets/db.age", folder / "other.txt") == b"hunter2"
    listed = preflight(folder, "secret", "list").out.splitlines()
    assert listed == [
        "NAME      FILE",
        "db        secrets/db.age",
        "key file  secrets/key-file.age",
    ]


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


@pytest.mark.parametrize("kind", ["ed25519", "rsa"])
def test_ssh_keys_work_in_both_directions(folder: Path, kind: str) -> None:
    subprocess.run(
        ["ssh-keygen", "-q", "-t", kind, "-b", "2048", "-N", "", "-f", folder / "id"], check=True
    )
    args = ("secret", "encrypt", "db", "--from-stdin", "--identity", "id")
    assert preflight(folder, *args, stdin="hunter2").code == 0
    assert decrypt(folder / "secrets/db.age", folder / "id") == b"hunter2"
    public = " ".join((folder / "id.pub").read_text().split()[:2])
    encrypt("by age", folder / "secrets/db.age", public, armor=True)
    assert preflight(folder, "secret", "show", "db").out == "by age"
    assert preflight(folder, "secret", "identity", "recipient", "id").out.startswith(public)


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


def test_edit_takes_an_identity_and_adds_a_recipient(db: Path) -> None:
    assert preflight(db, "secret", "identity", "generate", "--out", "new.txt").code == 0
    recipient = preflight(db, "secret", "identity", "recipient", "new.txt").out.strip()
    (db / "own.txt").rename(db / "moved.txt")
    argv = "secret", "edit", "db", "--identity", "moved.txt", "--recipient", recipient
    result = preflight(db, *argv, env=editor(db, "path.write_text('next')"))
    assert result.code == 0, result.err
    for key in ("moved.txt", "new.txt"):
        assert decrypt(db / "secrets/db.age", db / key) == b"next"
    assert recipient in (db / "preflight.yml").read_text()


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


def test_ctrl_c_in_the_editor_leaves_nothing(db: Path) -> None:
    # Python's own handler would miss a signal that arrives just before the read.
    script = "import signal; signal.signal(signal.SIGINT, signal.SIG_DFL); path.write_text('x')"
    env = editor(db, f"{script}; print('ready', flush=True); sys.stdin.read()")
    terminal = PtyCommand(db, [HEADLESS, "secret", "edit", "db"], env)
    terminal.until("ready")
    terminal.type("\x03")
    assert terminal.end() == 130, terminal.shown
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


def test_prompt_says_that_a_pipe_is_not_read(db: Path) -> None:
    argv = ["/bin/sh", "-c", 'echo piped | "$0" secret encrypt new', HEADLESS]
    terminal = PtyCommand(db, argv, environment(db))
    for question in ("Value of new: ", "Enter it again: "):
        terminal.until(question)
        terminal.type("typed\n")
    assert terminal.end() == 0, terminal.shown
    assert "add --from-stdin" in terminal.shown
    assert decrypt(db / "secrets/new.age", db / "own.txt") == b"typed"


def test_a_colleague_uses_their_own_key_at_their_own_path(tmp_path: Path) -> None:
    def generate(path: str) -> str:
        out = preflight(tmp_path, "secret", "identity", "generate", "--out", path).out
        return next(word for word in out.split() if word.startswith("age1"))

    def encrypt(value: str, *flags: str) -> None:
        args = "secret", "encrypt", "door", "--from-stdin", *flags
        assert preflight(tmp_path, *args, stdin=value).code == 0

    (tmp_path / "preflight.yml").write_text(CONFIG)
    generate("first.txt")
    encrypt("old value", "--identity", "first.txt", "--recipient", generate("second.txt"))
    (tmp_path / "first.txt").rename(tmp_path / "on-another-machine.txt")
    lost = preflight(tmp_path, "secret", "show", "door")
    assert "if your key is elsewhere, set PREFLIGHT_AGE_IDENTITY" in lost.err
    encrypt("new value", "--identity", "second.txt")
    assert "identity: first.txt" in (tmp_path / "preflight.yml").read_text()
    for key in ("second.txt", "on-another-machine.txt"):
        env = environment(tmp_path, PREFLIGHT_AGE_IDENTITY=key)
        assert preflight(tmp_path, "secret", "show", "door", env=env).out.strip() == "new value"
