"""Decoding stdin with whichever tool a target has."""

from __future__ import annotations

import base64
import subprocess
from pathlib import Path
from secrets import token_hex

import pytest

from preflight.targets.posix.files import DECODE_THEN, WRITE
from preflight.targets.posix.shell import boot_text, new_token, operation_text
from tests.support.bare import BUSYBOX, bare_path, needs_busybox
from tests.support.waiting import TIMEOUT_S

pytestmark = needs_busybox
OP = token_hex(8)  # unique, because other tests kill by operation id


def run(
    path: str, script: str, stdin: bytes, *, short: bool = False, **env: str
) -> tuple[bytes, str]:
    """Run one operation in a work shell, and return its exit code and stderr."""
    token = new_token()
    text = boot_text(new_token()) + operation_text(
        token, OP, script, stdin=stdin, env=env, short=short
    )
    result = subprocess.run(
        [BUSYBOX, "sh"],
        input=text,
        capture_output=True,
        timeout=TIMEOUT_S,
        check=True,
        env={"PATH": path},
    )
    code = result.stdout.partition(b"\x1e" + token.encode() + b" E ")[2]
    return code.strip(), result.stderr.decode()


@pytest.mark.parametrize("script", [WRITE, 'cat >"$P"'])
def test_file_is_kept_without_a_decoder(tmp_path: Path, script: str) -> None:
    path = bare_path(tmp_path / "bin", own={"base64": "exit 1", "openssl": "echo no; exit 0"})
    destination = tmp_path / "f"
    destination.write_bytes(b"old")
    code, message = run(path, script, b"new", P=str(destination), M="", T=".new", S="3")
    assert code != b"0"
    assert "no base64, openssl or awk" in message
    assert destination.read_bytes() == b"old"
    assert sorted(entry.name for entry in tmp_path.iterdir()) == ["bin", "f"]


def test_a_decoder_that_dies_in_the_middle_leaves_the_old_file(tmp_path: Path) -> None:
    dies = f'{BUSYBOX} base64 -d | {BUSYBOX} head -c 1000; kill -s KILL "$$"'
    path = bare_path(tmp_path / "bin", own={"base64": dies})
    destination = tmp_path / "f"
    destination.write_bytes(b"old")
    code, message = run(path, WRITE, b"n" * 5000, P=str(destination), M="", T=".new", S="5000")
    assert code != b"0"
    assert "the transfer is incomplete" in message
    assert destination.read_bytes() == b"old"
    assert sorted(entry.name for entry in tmp_path.iterdir()) == ["bin", "f"]


def decode(path: str, dest: Path, data: bytes, script: str = DECODE_THEN) -> tuple[bytes, str]:
    text, size = base64.encodebytes(data).decode(), str(len(data))
    return run(path, script, b"", short=True, P=str(dest), M="", T=".new", S=size, TEXT=text)


def test_a_new_file_needs_neither_cat_nor_wc(tmp_path):
    path = bare_path(tmp_path / "bin", "base64", own={"cat": "exit 1", "wc": "exit 1"})
    script = f"cat() {{ false; }}; wc() {{ false; }}\n{DECODE_THEN}"  # BusyBox prefers its applets
    assert decode(path, tmp_path / "f", bytes(10), script)[0] == b"0"
