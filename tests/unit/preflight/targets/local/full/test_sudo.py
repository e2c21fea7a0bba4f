"""The expensive tests of ``../ci/test_sudo.py``."""

from __future__ import annotations

import stat
from contextlib import suppress
from pathlib import Path

import pytest

from preflight.errors import TargetError
from preflight.events import Stream
from preflight.interfaces.target import Become
from preflight.targets.local.target import LocalTarget
from tests.support.loop import in_loop
from tests.support.memory import peak_kib, reset_peak_kib
from tests.support.streams import MIB, DigestSink, digest_of, write_large
from tests.unit.preflight.targets.local.ci.test_sudo import NOBODY, NOBODY_ID, needs_sudo
from tests.unit.preflight.targets.local.ci.test_sudo import folder as folder

CANARY = "local-sudo-canary"


@needs_sudo
@in_loop
async def test_script_of_any_length_gets_its_own_stdin() -> None:
    filler = "# it's a comment\n" * 20_000
    data = bytes(range(256)) * 2000
    target = LocalTarget("box")
    for script in ("id -un; cat; exit 7", f"{filler}id -un; cat; exit 7"):
        result = await target.exec(script, stdin=data, become=NOBODY)
        assert (result.stdout, result.stderr, result.exit_code) == (b"nobody\n" + data, b"", 7)


@pytest.mark.parametrize("become", [None, pytest.param(NOBODY, marks=needs_sudo)])
@pytest.mark.parametrize("filler", ["", "# long\n" * 30_000], ids=["short", "long"])
def test_script_and_variables_are_not_in_the_process_list(
    folder: Path, become: Become | None, filler: str
) -> None:
    seen: list[bytes] = []

    def scan(_: Stream, line: str) -> None:
        if line == "ready":
            for entry in Path("/proc").glob("[0-9]*/cmdline"):
                with suppress(OSError):  # the process has exited
                    seen.append(entry.read_bytes())
            (folder / "seen").touch()

    @in_loop
    async def test() -> None:
        wait = f"until [ -e {folder}/seen ]; do sleep 0.01; done"
        script = f"{filler}: {CANARY}; echo ready; {wait}; sh -c 'echo \"$S\"'"
        result = await LocalTarget("box").exec(
            script, env={"S": CANARY}, on_line=scan, become=become
        )
        assert result.text == f"ready\n{CANARY}\n"

    test()
    assert seen
    assert CANARY.encode() not in b"".join(seen)


@needs_sudo
@in_loop
async def test_files_are_streamed(folder: Path) -> None:
    digest = write_large(folder / "here", 24 * MIB)
    target = LocalTarget("box")
    await target.exec("true", become=NOBODY)
    before = reset_peak_kib()
    with (folder / "here").open("rb") as source:
        await target.put_file(str(folder / "there"), source, mode=0o600, become=NOBODY)
    sink = DigestSink()
    assert await target.get_file(str(folder / "there"), into=sink, become=NOBODY) == b""
    assert peak_kib() - before < 16 * 1024
    assert (digest_of(folder / "there"), sink.hex()) == (digest, digest)
    status = (folder / "there").stat()
    assert (status.st_uid, stat.S_IMODE(status.st_mode)) == (NOBODY_ID, 0o600)
    with pytest.raises(TargetError, match=f"has {24 * MIB} bytes, more than the 10"):
        await target.get_file(str(folder / "there"), limit_bytes=10, become=NOBODY)
    with pytest.raises(TargetError, match="Permission denied"):
        await target.get_file("/etc/shadow", become=NOBODY)
