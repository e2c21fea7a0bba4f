"""The expensive tests of ``../ci/test_decoders.py``."""

from __future__ import annotations

import random
import shutil
from pathlib import Path

import pytest

from preflight.targets.posix.files import DECODE_THEN, WRITE
from tests.support.bare import BUSYBOX, bare_path
from tests.unit.preflight.targets.posix.ci.test_decoders import decode, run
from tests.unit.preflight.targets.posix.ci.test_decoders import pytestmark as pytestmark

OLD_MAC = f"""[ "$1" = -D ] || {{ echo "base64: invalid option -- d" >&2; exit 64; }}
exec {shutil.which("base64")} -d"""
OPENSSL = f'exec {shutil.which("openssl")} "$@"'

TOOLS = {
    "base64": (("base64",), {}),
    "base64 of an older macOS": ((), {"base64": OLD_MAC}),
    "openssl": ((), {"openssl": OPENSSL}),
    "awk": (("awk",), {}),
}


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
