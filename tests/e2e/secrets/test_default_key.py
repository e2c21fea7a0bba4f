"""The default key, and the warning about a key that Git would commit."""

import pytest

from tests.support.command import preflight
from tests.support.secret_project import decrypt

KEY = "home/.config/preflight/key.txt"
ENCRYPT = ("secret", "encrypt", "db", "--from-stdin")
GENERATE = ("secret", "identity", "generate")


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "preflight.yml").write_text("project: hall\n")
    return tmp_path


def test_first_secret_creates_the_key(folder):
    result = preflight(folder, *ENCRYPT, stdin="rosebud")
    assert (result.code, result.err) == (0, "")
    assert "Keep a copy" in result.out
    assert (folder / KEY).stat().st_mode & 0o777 == 0o600
    assert decrypt(folder / "secrets/db.age", folder / KEY) == b"rosebud"
    assert "identity: ~/.config/preflight/key.txt" in (folder / "preflight.yml").read_text()


def test_existing_key_is_used_and_never_replaced(folder):
    public_key = preflight(folder, *GENERATE).out.split()[-1]
    key = (folder / KEY).read_bytes()
    assert preflight(folder, *GENERATE).code == 2
    assert preflight(folder, "secret", "identity", "recipient").out.strip() == public_key
    assert "Created" not in preflight(folder, *ENCRYPT, stdin="rosebud").out
    assert (folder / KEY).read_bytes() == key
    assert decrypt(folder / "secrets/db.age", folder / KEY) == b"rosebud"
