"""Decoding stdin with whichever tool a target has."""

from __future__ import annotations

import base64
import random
import shutil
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
OLD_MAC = f"""[ "$1" = -D ] || {{ echo "base64: invalid option -- d" >&2; exit 64; }}
exec {shutil.which("base64")} -d"""
OPENSSL = f'exec {shutil.which("openssl")} "$@"'

TOOLS = {
    "base64": (("base64",), {}),
    "base64 of an older macOS": ((), {"base64": OLD_MAC}),
    "openssl": ((), {"openssl": OPENSSL}),
    "awk": (("awk",), {}),
}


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


def write(path: str, destination: Path, data: bytes, size: int | None = None) -> tuple[bytes, str]:
    number = str(len(data) if size is None else size)
    return run(path, WRITE, data, P=str(destination), M="", T=".new", S=number)


@pytest.mark.parametrize("tools", TOOLS)
def test_every_decoder_delivers_the_file(tmp_path: Path, tools: str) -> None:
    applets, own = TOOLS[tools]
    path = bare_path(tmp_path / "bin", *applets, own=own)
    destination = tmp_path / "f"
    for size in (1, 2, 3, 57, 5_000, 60_000):
        destination.write_bytes(b"old")
        data = random.Random(size).randbytes(size)
        assert write(path, destination, data)[0] == b"0"
        assert destination.read_bytes() == data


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


WITHOUT_PROC = DECODE_THEN.replace("/proc/", "/missing/")
with_and_without_proc = pytest.mark.parametrize(
    "script", [DECODE_THEN, WITHOUT_PROC], ids=["proc", "no proc"]
)


@with_and_without_proc
@pytest.mark.parametrize("tools", [*TOOLS, "base64 that ignores -d"])
def test_every_decoder_delivers_a_file_from_a_variable(tmp_path, tools, script):
    applets, own = TOOLS.get(tools, (("awk",), {"base64": f"exec {BUSYBOX} base64"}))
    path, data = bare_path(tmp_path / "bin", *applets, own=own), random.Random(0).randbytes(5000)
    assert decode(path, tmp_path / "f", data, script)[0] == b"0"
    assert (tmp_path / "f").read_bytes() == data


@with_and_without_proc
def test_a_decoder_that_loses_data_silently_leaves_the_old_file(tmp_path, script):
    path = bare_path(tmp_path / "bin", own={"base64": f"{BUSYBOX} base64 -d | {BUSYBOX} head -c 9"})
    (tmp_path / "f").write_bytes(b"old")
    code, message = decode(path, tmp_path / "f", bytes(10), script)
    assert code == b"90"
    assert "the transfer is incomplete" in message
    assert (tmp_path / "f").read_bytes() == b"old"
    assert sorted(entry.name for entry in tmp_path.iterdir()) == ["bin", "f"]


def test_a_new_file_needs_neither_cat_nor_wc(tmp_path):
    path = bare_path(tmp_path / "bin", "base64", own={"cat": "exit 1", "wc": "exit 1"})
    script = f"cat() {{ false; }}; wc() {{ false; }}\n{DECODE_THEN}"  # BusyBox prefers its applets
    assert decode(path, tmp_path / "f", bytes(10), script)[0] == b"0"
