"""The work shell protocol, in each shell that may be ``/bin/sh``."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path
from secrets import token_hex

import pytest

from preflight.errors import Reason, TargetError
from preflight.targets.posix.shell import (
    assignment,
    boot_text,
    cleanup_text,
    new_token,
    operation_text,
    quote,
)
from tests.support.proc_tree import SHELLS
from tests.support.waiting import TIMEOUT_S

OP = token_hex(8)  # unique, because other tests kill by operation id


@pytest.mark.parametrize("shell", SHELLS)
def test_only_a_new_child_is_awaited_or_signalled(shell: list[str]) -> None:
    text = boot_text("boot" * 6) + b"pf_last=17\nkill() { echo signalled; }\n"
    for invalid in ("17", "0", "1", "-1", "", "x", "007"):
        text += f"pf_end {'t' * 24} '{invalid}'\n".encode()
    result = subprocess.run(shell, input=text, capture_output=True, timeout=TIMEOUT_S, check=True)
    results = result.stdout.split(b"\n")[2:-1]
    assert results == [b"\x1e" + b"t" * 24 + b" E 126"] * 7


def test_a_nul_and_a_bad_name_are_refused_before_anything_is_sent() -> None:
    for invalid in (
        lambda: quote(b"a\0b"),
        lambda: assignment("A-B", "x"),
        lambda: assignment("", ""),
    ):
        with pytest.raises(TargetError) as caught:
            invalid()
        assert caught.value.reason is Reason.INVALID_PARAMS


@pytest.mark.full_except("bash --posix-0.1", "busybox-1.0", "dash-0.1")
@pytest.mark.parametrize("part", [0.1, 0.9, 1.0])
@pytest.mark.parametrize("shell", SHELLS)
def test_temporary_paths_are_removed_after_a_disconnect_mid_operation(
    tmp_path: Path, shell: list[str], part: float
) -> None:
    """The shell's output pipes are closed by then."""
    temporary, token = tmp_path / "left", new_token()
    temporary.touch()
    with subprocess.Popen(
        shell, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as result:
        assert result.stdin is not None
        assert result.stdout is not None
        assert result.stderr is not None
        result.stdin.write(boot_text(token) + cleanup_text([str(temporary)]))
        result.stdin.flush()
        assert result.stderr.readline() == f"\x1e{token}\n".encode()
        result.stdout.close()
        result.stderr.close()
        text = operation_text(new_token(), OP, "cat >/dev/null; echo on", stdin=b"x" * 40_000)
        result.stdin.write(text[: int(len(text) * part)])
        result.stdin.close()
        result.wait(TIMEOUT_S)
    assert not temporary.exists()


@pytest.mark.skipif(not shutil.which("bash"), reason="bash is not installed")
def test_shell_reports_whether_printf_is_built_in() -> None:
    for start, flag in ((b"", b" B"), (b"enable -n printf\n", b"")):
        text = start + boot_text("boot")
        result = subprocess.run(["bash"], input=text, capture_output=True, check=True)
        assert re.search(rb" W [0-9]+" + flag + rb"\n", result.stdout)
