"""The expensive tests of ``../test_secret_commands.py``."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from tests.e2e.secrets.test_secret_commands import CONFIG, editor
from tests.e2e.secrets.test_secret_commands import db as db
from tests.e2e.secrets.test_secret_commands import folder as folder
from tests.support.command import HEADLESS, environment, preflight
from tests.support.disk import full_disk
from tests.support.pty_command import PtyCommand
from tests.support.secret_project import decrypt, encrypt, make_key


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
