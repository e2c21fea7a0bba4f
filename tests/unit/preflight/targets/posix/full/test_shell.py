"""The expensive tests of ``../ci/test_shell.py``."""

from __future__ import annotations

import random
import re
import subprocess
import tempfile
from collections.abc import Mapping
from pathlib import Path

import pytest

from preflight.targets.posix.background import RELEASE_OUTPUT
from preflight.targets.posix.files import WRITE, plain_text
from preflight.targets.posix.shell import (
    boot_text,
    cleanup_text,
    new_token,
    operation_text,
    quote,
    start_text,
)
from tests.support.proc_tree import SHELLS
from tests.support.processes import kill_and_wait, sleepers, unique_duration
from tests.support.waiting import TIMEOUT_S
from tests.unit.preflight.targets.posix.ci.test_shell import OP

FAR_AHEAD = str(2**31 - 1)


def run(
    shell: list[str],
    script: str,
    *,
    stdin: bytes = b"",
    env: Mapping[str, str] | None = None,
    repeat: int = 1,
    short: bool = False,
    deadline: str = FAR_AHEAD,
) -> list[tuple[int, bytes, bytes]]:
    """Run a script repeatedly in one shell, and return each exit code, stdout and stderr."""
    tokens = [new_token() for _ in range(repeat)]
    text = boot_text("boot" * 6)
    stored = {}
    for token in tokens:
        text += operation_text(
            token, OP, script, env=env, stdin=stdin, short=short, stored=stored, deadline=deadline
        )
    result = subprocess.run(shell, input=text, capture_output=True, timeout=TIMEOUT_S, check=True)
    results: list[tuple[int, bytes, bytes]] = []
    out, err = result.stdout, result.stderr
    assert re.match(rb"\x1e(boot){6} S [0-9.]+\n\x1e(boot){6} W [0-9]+( B)?\n", out)
    out = out.split(b"\n", 2)[2]
    err = err.removeprefix(b"\x1e" + b"boot" * 6 + b"\n")
    for token in tokens:
        mark = b"\x1e" + token.encode()
        body, _, out = out.partition(mark + b" E ")
        code, _, out = out.partition(b"\n")
        stderr, _, err = err.partition(mark + b"\n")
        body, count = re.subn(mark + rb" P [0-9]+ [0-9.]+\n", b"", body)
        assert count == 1
        results.append((int(code), body, stderr))
    assert (out, err) == (b"", b"")
    return results


@pytest.mark.parametrize("short", [False, True])
@pytest.mark.parametrize("shell", SHELLS)
def test_each_operation_has_its_own_frame(shell: list[str], short: bool) -> None:
    results = run(shell, "printf out; printf err >&2; exit 3", repeat=3, short=short)
    assert results == [(3, b"out", b"err")] * 3


@pytest.mark.parametrize("shell", SHELLS)
def test_signal_shows_only_in_the_exit_code(shell: list[str]) -> None:
    assert run(shell, "kill -s KILL $$", repeat=2) == [(137, b"", b"")] * 2
    assert run(shell, "kill -s TERM $$") == [(143, b"", b"")]


@pytest.mark.parametrize("shell", SHELLS)
@pytest.mark.parametrize("size", [1, 56, 57, 58, 5_000, 70_000])
@pytest.mark.parametrize("short", [False, True])
def test_operation_gets_exactly_its_stdin(shell: list[str], size: int, short: bool) -> None:
    data = random.Random(size).randbytes(size)
    assert run(shell, "cat", stdin=data, repeat=2, short=short) == [(0, data, b"")] * 2
    assert run(shell, "true", stdin=data, repeat=2, short=short) == [(0, b"", b"")] * 2


@pytest.mark.parametrize("shell", SHELLS)
def test_stdin_needs_no_disk_space(shell: list[str]) -> None:
    """bash stores a long here-document in a file, and drops it if the disk is full."""
    full = ["sh", "-c", "trap '' XFSZ; ulimit -f 0; exec \"$@\"", "sh", *shell]
    assert run(full, "cat | wc -c", stdin=b"x" * 90_000) == [(0, b"90000\n", b"")]


@pytest.mark.parametrize("short", [False, True])
@pytest.mark.parametrize("shell", SHELLS)
def test_operation_cannot_read_the_shell_input(shell: list[str], short: bool) -> None:
    results = run(shell, "cat; read -r line; echo $?", repeat=2, short=short)
    assert results == [(0, b"1\n", b"")] * 2


@pytest.mark.parametrize("short", [False, True])
@pytest.mark.parametrize("shell", SHELLS)
def test_any_text_is_quoted(shell: list[str], short: bool) -> None:
    value = "".join(chr(n) for n in range(1, 128)) + "é秘\\'\"$(x)`y`\n\n"
    result = run(shell, 'printf %s "$V"', env={"V": value}, short=short)
    assert result == [(0, value.encode(), b"")]
    raw = bytes(range(1, 256)).replace(b"'", b"")
    text = f"printf %s '{raw.decode('utf-8', 'surrogateescape')}'"
    assert run(shell, text, short=short) == [(0, raw, b"")]


@pytest.mark.parametrize("shell", SHELLS)
def test_short_script_leaves_no_state(shell: list[str]) -> None:
    script = 'echo "${V-}${W-}"; V=mine; set -- x; cd /; f() { :; }; umask 077; exit 0'
    first, second = run(shell, script, env={"W": "here"}, repeat=2, short=True)
    assert first == second == (0, b"here\n", b"")
    code, out, _ = run(shell, "env; sh -c env; : c4nary", short=True)[0]
    assert (code, out.count(f"PREFLIGHT_OP={OP}\n".encode())) == (0, 2)
    assert b"c4nary" not in out
    assert [code for code, _, _ in run(shell, "if", repeat=2, short=True)] == [2, 2]


@pytest.mark.parametrize("has_proc", [True, False])
@pytest.mark.parametrize("shell", SHELLS)
def test_leftover_process_is_reported_and_kept(shell: list[str], has_proc: bool) -> None:
    seconds = unique_duration()
    text = boot_text("boot") + operation_text("own", OP, f"sleep {seconds} &")
    if not has_proc:
        text = text.replace(b"/proc/", b"/missing/")
    with tempfile.TemporaryFile() as output:  # the end of a pipe would wait for the process
        try:
            subprocess.run(
                shell, input=text, stdout=output, stderr=output, timeout=TIMEOUT_S, check=True
            )
            assert sleepers(seconds)
        finally:
            kill_and_wait(*sleepers(seconds))
        output.seek(0)
        assert b"\x1eown E 0 H\n" in output.read()


@pytest.mark.parametrize("shell", SHELLS)
def test_environment_has_the_marker_but_not_the_script(shell: list[str]) -> None:
    code, out, _ = run(shell, "env; : c4nary")[0]
    assert code == 0
    assert f"PREFLIGHT_OP={OP}".encode() in out
    assert b"PREFLIGHT_RUN" not in out
    assert b"c4nary" not in out
    _, shown, _ = run(shell, "tr '\\0' ' ' </proc/$$/cmdline; : c4nary")[0]
    assert b"c4nary" not in shown


@pytest.mark.parametrize("has_proc", [True, False])
@pytest.mark.parametrize("shell", SHELLS)
def test_a_late_operation_waits_for_a_new_deadline(shell: list[str], has_proc: bool) -> None:
    text = boot_text("boot")
    if not has_proc:
        text = text.replace(b"/proc/uptime", b"/proc/missing")
    text += operation_text("dropped", OP, "echo first", deadline="1")
    text += operation_text("renewed", OP, "cat", stdin=b"second\n", deadline="1")
    text += start_text("renewed", "1") + start_text("renewed", FAR_AHEAD)
    result = subprocess.run(shell, input=text, capture_output=True, timeout=TIMEOUT_S, check=True)
    assert re.findall(rb"\x1e(\w+ [LE]) [0-9]", result.stdout) == [
        b"dropped L",
        b"renewed L",
        b"renewed L",
        b"renewed E",
    ]
    assert (result.stdout.count(b"first"), result.stdout.count(b"second")) == (0, 1)
    assert result.stderr == b"\x1eboot\n\x1erenewed\n"


@pytest.mark.parametrize("short", [False, True])
@pytest.mark.parametrize("shell", SHELLS)
def test_temporary_paths_are_removed_only_at_exit(
    tmp_path: Path, shell: list[str], short: bool
) -> None:
    temporary = [tmp_path / "- it's $(a)\nfile", tmp_path / "é *"]
    kept = tmp_path / "kept"
    for path in (*temporary, kept):
        path.touch()
    listing = operation_text(new_token(), OP, f"ls {tmp_path} | wc -l; exit 3", short=short)
    names = cleanup_text(str(path) for path in temporary)
    for text, exists in (
        (names, False),
        (names + listing + listing, False),
        (names + cleanup_text(()), True),
    ):
        for path in temporary:
            path.touch()
        whole = boot_text("boot" * 6) + text
        result = subprocess.run(
            shell, input=whole, capture_output=True, timeout=TIMEOUT_S, check=False
        )
        assert result.stdout.count(b"\n4\n") == text.count(listing)
        assert [path.exists() for path in (*temporary, kept)] == [exists, exists, True]


@pytest.mark.parametrize("shell", SHELLS)
def test_text_is_written_exactly(shell: list[str], tmp_path: Path) -> None:
    characters = "".join(map(chr, range(0x80, 0x900))) + "\U0001f600"
    content = f"-n \ufeff%s \\n \\c '\\'' $(false) `false` !! ~ *\t\r\n{characters}\n\n".encode()
    env = {"P": f"{tmp_path}/f", "M": "", "T": "new", "S": "0", "TEXT": plain_text(content)}
    assert run(shell, WRITE, env=env, short=True) == [(0, b"", b"")]
    assert (tmp_path / "f").read_bytes() == content
    assert [plain_text(data) for data in (b"a\0", b"a\1", b"a\x7f", b"a\x81")] == [""] * 4


@pytest.mark.parametrize("shell", SHELLS)
def test_text_that_does_not_fit_replaces_nothing(shell: list[str], tmp_path: Path) -> None:
    (tmp_path / "f").write_text("old")
    env = {"P": f"{tmp_path}/f", "M": "", "T": "new", "S": "2000", "TEXT": "x" * 2000}
    [(code, _, stderr)] = run(shell, f"ulimit -f 1; {WRITE}", env=env, short=True)
    assert code == 95
    assert b"File " in stderr  # "too large", or "size limit exceeded"
    assert [(path.name, path.read_text()) for path in tmp_path.iterdir()] == [("f", "old")]


@pytest.mark.parametrize("shell", SHELLS)
def test_paragraphs_of_short_scripts_are_sent_once(shell: list[str]) -> None:
    """There are more paragraphs than a shell keeps."""
    text = "\n\n".join(f"'{number} $x \\ \"* é {'.' * 200}'\n" for number in range(210))
    script = f"printf %s {quote(text.encode()).decode()}"
    assert run(shell, script, repeat=2, short=True) == [(0, text.encode(), b"")] * 2
    stored = {}
    first, second = (operation_text("t", OP, WRITE, short=True, stored=stored) for _ in range(2))
    assert len(second) < len(first) / 4


@pytest.mark.parametrize("shell", SHELLS)
def test_only_another_writer_holds_the_output(shell: list[str]) -> None:
    """After the pids have wrapped around, a command's pids can surround any older process."""
    script = """exec 3>&1 4>&2
    sleep 60 & writer=$!
    for pid in $PPID $$ $writer; do pf_may_hold_output 2 $pid && echo holds || echo free; done
    kill $writer
    """
    text = (RELEASE_OUTPUT + script).encode()
    result = subprocess.run(shell, input=text, capture_output=True, timeout=TIMEOUT_S, check=True)
    assert result.stdout.split() == [b"free", b"free", b"holds"]
