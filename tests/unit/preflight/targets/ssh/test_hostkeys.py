"""Matching ``known_hosts`` entries, and the host key policies."""

from __future__ import annotations

import base64
import hashlib
import hmac
import os
import re
import subprocess
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

import pytest

from preflight.system.asyncssh_adapter import asyncssh
from preflight.system.locks import file_lock
from preflight.targets.ssh import hostkeys
from preflight.targets.ssh.hostkeys import HostKeyResult, KnownHosts


def new_public_key(algorithm):
    return asyncssh.generate_private_key(algorithm).export_public_key().decode().split()[1]


KEY, OTHER, RSA = map(new_public_key, ("ssh-ed25519", "ssh-ed25519", "ssh-rsa"))


def fingerprint(key):
    digest = hashlib.sha256(base64.b64decode(key)).digest()
    return "SHA256:" + base64.b64encode(digest).decode().rstrip("=")


def file_of(folder: Path, *lines: str) -> KnownHosts:
    path = folder / "known_hosts"
    path.write_text("\n".join(lines), encoding="ascii")
    return KnownHosts(path)


def check(file: KnownHosts, policy: str, *, port: int = 22, key: str = KEY) -> HostKeyResult:
    return file.check_key(
        "Web.example", port, asyncssh.import_public_key(f"ssh-ed25519 {key}"), policy
    )


def hashed(name: str) -> str:
    salt = b"0123456789abcdefghij"
    digest = hmac.digest(salt, name.encode(), "sha1")
    return f"|1|{base64.b64encode(salt).decode()}|{base64.b64encode(digest).decode()}"


@pytest.mark.parametrize(
    "names",
    [
        "web.example",
        "other,WEB.example",
        "*.example",
        "w?b.example,!db.example",
        hashed("web.example"),
    ],
)
def test_names_patterns_and_hashes_match(tmp_path: Path, names: str) -> None:
    file = file_of(tmp_path, "# a comment", "", f"{names} ssh-ed25519 {KEY} me@here")
    assert check(file, "strict") == HostKeyResult(accepted=True)


@pytest.mark.parametrize(
    "names",
    [
        "[web.example]:22",
        "db.example",
        "db.example,",
        ",db*",
        "*.example,!web.example",
        "web.examplex",
        "web?example",
    ],
)
def test_entries_of_other_hosts_do_not_match(tmp_path: Path, names: str) -> None:
    file = file_of(tmp_path, f"{names} ssh-ed25519 {OTHER}")
    expected = names == "web?example"  # a question mark also matches a dot
    assert ("has changed" in check(file, "strict").problem) == expected


def test_a_port_is_part_of_the_name(tmp_path: Path) -> None:
    file = file_of(
        tmp_path, f"web.example ssh-ed25519 {OTHER}", f"[web.example]:2222 ssh-ed25519 {KEY}"
    )
    assert check(file, "strict", port=2222).accepted
    assert not check(file, "strict", port=22).accepted
    assert "is unknown" in check(file, "strict", port=2223).problem


def test_matching_entry_without_a_port_applies_to_every_port(tmp_path: Path) -> None:
    file = file_of(tmp_path, f"web.example ssh-ed25519 {KEY}")
    assert check(file, "strict", port=2222) == HostKeyResult(accepted=True)
    other = check(file, "accept-new", port=2222, key=OTHER)
    assert other == HostKeyResult(accepted=True, is_new=True)  # another server of the same machine


def test_unsupported_key_type_is_not_a_change(tmp_path: Path) -> None:
    file = file_of(tmp_path, f"web.example ssh-mldsa44-ed25519 {OTHER}")
    assert "is unknown" in check(file, "strict").problem
    assert check(file, "accept-new").accepted


def test_one_of_several_keys_is_enough(tmp_path: Path) -> None:
    file = file_of(tmp_path, f"web.example ssh-rsa {RSA}", f"web.example ssh-ed25519 {KEY}")
    assert check(file, "strict").accepted


@pytest.mark.parametrize("policy", ["accept-new", "strict"])
def test_a_key_of_another_kind_is_a_change_and_names_the_line(tmp_path: Path, policy: str) -> None:
    file = file_of(tmp_path, "# one", f"web.example ssh-rsa {RSA}")
    result = check(file, policy)
    assert not result.accepted
    assert f"{file.path}:2 has ssh-rsa {fingerprint(RSA)}" in result.problem
    assert fingerprint(KEY) in result.problem
    assert file.path.read_text(encoding="ascii").count("\n") == 1


def test_a_revoked_key_is_refused_under_every_policy(tmp_path: Path) -> None:
    file = file_of(tmp_path, f"@revoked * ssh-ed25519 {KEY}")
    for policy in ("accept-new", "strict", "insecure"):
        assert "revoked" in check(file, policy).problem
    assert check(file, "insecure", key=OTHER).accepted


def test_revocation_without_a_port_applies_to_every_port(tmp_path):
    entry = f"web.example ssh-ed25519 {KEY}"
    file = file_of(tmp_path, entry, f"@revoked {entry}")
    assert "revoked" in check(file, "strict", port=2222).problem


def test_insecure_accepts_any_key_and_saves_none(tmp_path: Path) -> None:
    file = file_of(tmp_path, f"web.example ssh-ed25519 {OTHER}")
    assert check(file, "insecure") == HostKeyResult(accepted=True)
    assert KEY not in file.path.read_text(encoding="ascii")


def test_a_new_key_is_added_on_a_line_of_its_own_and_then_known(tmp_path: Path) -> None:
    file = file_of(tmp_path, f"db.example ssh-ed25519 {OTHER}")  # its last line has no newline
    assert check(file, "accept-new") == HostKeyResult(accepted=True, is_new=True)
    assert check(file, "accept-new") == HostKeyResult(accepted=True)
    assert check(file, "strict").accepted
    lines = file.path.read_text(encoding="ascii").splitlines()
    assert lines == [f"db.example ssh-ed25519 {OTHER}", f"web.example ssh-ed25519 {KEY}"]
    assert "has changed" in check(file, "accept-new", key=OTHER).problem


def test_key_is_appended_under_a_lock(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    file = file_of(tmp_path, "")
    added: list[str] = []

    @contextmanager
    def watched(path: Path) -> Generator[None]:
        before = path.read_text(encoding="ascii")
        with file_lock(path):
            yield
            added.append(path.read_text(encoding="ascii").removeprefix(before))

    monkeypatch.setattr(hostkeys, "file_lock", watched)
    check(file, "accept-new")
    assert added == [f"web.example ssh-ed25519 {KEY}\n"]


def test_external_changes_are_seen(tmp_path: Path) -> None:
    file = file_of(tmp_path, "")
    assert "is unknown" in check(file, "strict").problem
    file.path.write_text(f"web.example ssh-ed25519 {KEY}\n", encoding="ascii")
    assert check(file, "strict").accepted


def test_file_is_not_reparsed_for_each_new_host(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """That would take quadratic time for a new fleet."""
    file = file_of(tmp_path, f"db.example ssh-ed25519 {OTHER}")
    assert check(file, "accept-new", port=1).is_new
    with monkeypatch.context() as patch:
        patch.delattr(Path, "read_text")
        for port in range(2, 9):
            assert check(file, "accept-new", port=port).is_new
        changed = check(file, "accept-new", port=7, key=OTHER).problem
    assert f"{file.path}:8 has" in changed
    assert "[web.example]:7 " in file.path.read_text(encoding="ascii").splitlines()[7]


def test_concurrent_append_is_seen(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    file = file_of(tmp_path, f"db.example ssh-ed25519 {OTHER}\n")

    @contextmanager
    def late(path: Path) -> Generator[None]:
        with path.open("a", encoding="ascii") as other:
            other.write(f"[web.example]:2 ssh-ed25519 {KEY}\n")
        yield

    monkeypatch.setattr(hostkeys, "file_lock", late)
    assert check(file, "accept-new").is_new
    assert check(file, "strict", port=2).accepted


def test_unwritable_file_does_not_block_the_login(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("", encoding="ascii")
    file = KnownHosts(tmp_path / "file" / "known_hosts")
    save_error = f"{file.path}: File exists"
    result = check(file, "accept-new")
    assert result == HostKeyResult(accepted=True, is_new=True, save_error=save_error)


def test_malformed_lines_are_skipped(tmp_path: Path) -> None:
    file = file_of(tmp_path, "x", "web.example ssh-ed25519 ***", "@what", "|1|a ssh-rsa " + KEY)
    assert "is unknown" in check(file, "strict").problem
    assert os.listdir(tmp_path) == ["known_hosts"]


@pytest.mark.parametrize("theirs", [KEY, OTHER], ids=["same", "other"])
def test_key_that_another_process_saves_first_decides(tmp_path, monkeypatch, theirs):
    file, line = file_of(tmp_path), f"web.example ssh-ed25519 {theirs}\n"

    def lock_late(path):
        path.write_text(line)
        return file_lock(path)

    monkeypatch.setattr(hostkeys, "file_lock", lock_late)
    assert check(file, "accept-new").accepted == (theirs == KEY)
    assert file.path.read_text() == line


def test_only_the_lines_that_another_process_added_are_parsed(tmp_path):
    file = file_of(tmp_path, f"one ssh-ed25519 {KEY}")
    (before,) = file.lookup("one", 22)
    file_of(tmp_path, f"one ssh-ed25519 {KEY}", f"two ssh-ed25519 {OTHER}")
    assert [entry.location for entry in file.lookup("two", 22)] == [f"{file.path}:2"]
    assert file.lookup("one", 22)[0].key is before.key
    file_of(tmp_path, f"two ssh-ed25519 {OTHER}")
    assert file.lookup("one", 22) == []


@pytest.mark.parametrize(("port", "name"), [(22, "web.example"), (2222, "[web.example]:2222")])
def test_advice_for_a_replaced_machine_works_at_once(tmp_path, port, name):
    paths = [tmp_path / "known_hosts", tmp_path / "Jo's hosts"]
    kept = f"db.example ssh-rsa {RSA}\n"
    for path in paths:
        path.write_text(f"{name} ssh-rsa {RSA}\n{hashed(name)} ssh-ed25519 {OTHER}\n{kept}")
    files = KnownHosts(*paths)
    for command in re.findall("`(.+?)`", check(files, "accept-new", port=port).problem):
        subprocess.run(command, shell=True, check=True)
    assert [path.read_text() for path in paths] == [kept, kept]
    assert check(files, "accept-new", port=port).accepted
