"""The expensive tests of ``../test_shell.py``."""

from __future__ import annotations

import pytest

from preflight.errors import ModuleError
from tests.support.modules import Workbench


@pytest.mark.parametrize(
    ("cmd", "hint"),
    [
        ("/bin/echo hi", r"use cmd: /bin/echo, and list the rest"),
        ("echo a | wc -l", "write script instead"),
        ("no-such-program", "install it"),
        ("it's odd", "write script instead"),
    ],
)
async def test_missing_executable_error_has_a_hint(bench: Workbench, cmd: str, hint: str) -> None:
    with pytest.raises(ModuleError, match=hint):
        await bench.apply("shell", cmd=cmd)


@pytest.mark.parametrize("shell", ["sh", "bash"])
@pytest.mark.parametrize("script", ["./update.sh", "exec ./update.bash", "/no/sh", "./crlf.sh"])
async def test_a_shell_is_not_blamed_for_the_script_that_it_starts(
    bench: Workbench, shell: str, script: str
) -> None:
    (bench.folder / "crlf.sh").write_bytes(b"#!/bin/sh\r\necho\r\n")
    (bench.folder / "crlf.sh").chmod(0o755)
    with pytest.raises(ModuleError, match=rf"\({shell} ended with exit code 12[67]\)$"):
        await bench.apply("shell", cmd=shell, args=["-c", script], working_dir=str(bench.folder))


@pytest.mark.parametrize(
    ("script", "code"),
    [
        ("(exit 3)\necho on", 3),
        ("true | (exit 4)\necho on", 4),
        ("no-such-program\necho on", 127),
        ("false | true\necho on", 0),
        ("false || true\necho on", 0),
        ("set +e; false\necho on # a comment", 0),
    ],
)
async def test_script_stops_at_a_failing_line(bench: Workbench, script: str, code: int) -> None:
    if code:
        with pytest.raises(ModuleError, match=f"the script ended with exit code {code}"):
            await bench.apply("shell", script=script)
    else:
        await bench.apply("shell", script=script)
    assert (("out", "on") in bench.lines) is (code == 0)
