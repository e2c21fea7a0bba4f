"""The vault decrypts each age file once and registers it for masking."""

from __future__ import annotations

import pickle
from pathlib import Path

import pytest

from preflight.errors import PreflightError
from preflight.events.masking import MASK, Secrets
from preflight.project.settings import SecretFile, SecretsConfig
from preflight.secrets.vault import MAX_BYTES, Vault
from tests.support.secret_project import encrypt, make_key


@pytest.fixture
def vault(tmp_path: Path) -> Vault:
    own = make_key(tmp_path)
    encrypt("hunter2-long", tmp_path / "db.age", own, armor=True)
    encrypt(b"\xff\xfe\x00", tmp_path / "odd.age", own)
    (tmp_path / "junk.age").write_text("no age file")
    (tmp_path / "large.age").write_bytes(b"x" * (2 * MAX_BYTES + 1))
    names = ("db", "odd", "junk", "large", "gone")
    entries = {name: SecretFile(file=f"{name}.age") for name in names}
    return Vault(SecretsConfig(identity="key.txt", entries=entries), tmp_path)


def test_each_file_is_read_once_and_key_and_value_are_masked(vault: Vault, tmp_path: Path) -> None:
    key = (tmp_path / "key.txt").read_text()
    known = Secrets()
    vault.mask_with(known.add)
    assert vault.find("db") == "hunter2-long"
    (tmp_path / "db.age").unlink()
    assert vault.find("db") == "hunter2-long"
    assert known.mask("x hunter2-long") == f"x {MASK}"
    comments, own = key.splitlines()[:2], key.splitlines()[2]
    assert known.mask(own) == MASK
    assert [known.mask(line) for line in comments] == comments
    late = Secrets()
    vault.mask_with(late.add)
    assert late.mask("hunter2-long") == MASK


def test_pickled_vault_needs_no_key_file(vault: Vault, tmp_path: Path) -> None:
    vault.find("db")
    (tmp_path / "db.age").unlink()
    (tmp_path / "key.txt").unlink()
    other: Vault = pickle.loads(pickle.dumps(vault))
    assert other.find("db") == "hunter2-long"
    assert other.read("odd") == b"\xff\xfe\x00"  # not decrypted before pickling


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("odd", "'odd' is binary"),
        ("junk", "junk.age is damaged, or is not an age file"),
        ("large", "is larger than"),
        ("gone", "cannot read .*gone.age: No such file"),
        ("none", "secret 'none' not found"),
    ],
)
def test_unreadable_secret_is_reported(vault: Vault, name: str, message: str) -> None:
    with pytest.raises(PreflightError, match=message) as caught:
        vault.find(name)
    assert caught.value.reason == "secret_error"


def test_invalid_name_is_not_a_reference(vault: Vault) -> None:
    assert vault.find(" 42") is None


@pytest.mark.parametrize("save", ["utf-8-sig", "crlf", "blanks", "dos"])
def test_key_file_tolerates_bom_crlf_and_whitespace(
    vault: Vault, tmp_path: Path, save: str
) -> None:
    path = tmp_path / "key.txt"
    text = path.read_text()
    forms = {"crlf": text.replace("\n", "\r\n"), "blanks": "\n  " + text.replace("\n", " \n\n")}
    if save == "dos":
        forms["dos"] = forms["crlf"] + "\x1a"
        with (tmp_path / "db.age").open("ab") as armoured:
            armoured.write(b"\x1a")
    path.write_bytes(forms.get(save, text).encode("utf-8-sig" if save == "utf-8-sig" else "utf-8"))
    assert vault.find("db") == "hunter2-long"
