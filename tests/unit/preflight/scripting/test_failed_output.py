"""The engine and the SDK find the same cause in a failed command's output."""

import random
import time

import pytest

from preflight.events.masking import MASK, Secrets
from preflight.interfaces.target import ExecResult
from preflight.module_support.script_output import error_summary
from preflight.scripting import failed_output
from preflight.scripting.failed_output import (
    failure_cause,
    last_error_line,
    lines_with_secret_parts,
)
from preflight_sdk import CommandFailed, RunResult
from preflight_sdk import failed_output as sdk_output

SECRET = "QZ7VKX92MWJ4LP8RB3NC"
CONTROLS = [
    *("\r", "\n", "\r\n", "\b", "\a", "\0", "\x1b", "\x1b[", "\x1b[K", "\x1b[2K", "\x1b[1G"),
    *("\x1b[31m", "\x1b[?25l", "\x1b]8;;url\x1b\\", "\x1b(B", "\x9b1A", "\f"),
]


def sdk_message(stderr, exit_code=1, stdout=""):
    return str(CommandFailed(RunResult(stdout, stderr, exit_code)))


@pytest.mark.parametrize(
    ("stderr", "exit_code", "cause"),
    [
        ("one\n  two\n\n", 1, "two"),
        ("a.c: In main:\na.c:1: error: x\na.c:2: error: y\nmake: stop\n", 2, "a.c:2: error: y"),
        ("fatal: no repository\nSee the manual.", 128, "fatal: no repository"),
        ("ERROR: one\nKeyError: two\nthree", 1, "KeyError: two"),
        ("error[E0308]: types\nmore", 1, "error[E0308]: types"),
        ("E: broken\nmore", 1, "E: broken"),
        ("a: Missing\nb: Access DENIED\nerror: gave up", 1, "b: Access DENIED"),
        ("busybox undefinedThing\nlast", 1, "last"),
        ("start\ncan't open\nfailed\nlast", 1, "can't open"),
        ("error: x\nmake: *** missing\nerror: exit status 1", 2, "error: x"),
        ("one\nfailed, exiting", 1, "failed, exiting"),
        ("error: recent\n" + "line\n" * 49, 1, "error: recent"),
        ("error: old\n" + "line\n" * 50, 1, "line"),
        ("error: early\nsh: 1: x: not found\ntar: no archive", 127, "sh: 1: x: not found"),
        ("\r10% ........\r20% ........\rno disk\r\n", 1, "no disk"),
        ("error: 0\rdone\n", 1, "done"),
        ("no disk\n10%\r\x1b[K", 1, "no disk"),
        ("no disk\n10%\r   \r", 1, "no disk"),
        ("10%\x1b[2K\x1b[1Gno disk\x1b[?25h\n\x1b[0m", 1, "no disk"),
        ("\x1b[01;31m\x1b[Kerror\x1b[m\x1b[K: x\nlast", 1, "error: x"),
        ("see \x1b]8;;http://a\x07this\x1b]8;;\x1b\\\x1b(B\a", 1, "see this"),
        ("wait |\b/\b- 10\b\b20", 1, "wait - 20"),
    ],
)
def test_the_cause_comes_first(stderr, exit_code, cause):
    assert failure_cause(ExecResult(exit_code=exit_code, stderr=stderr.encode()), str) == cause
    first_line = sdk_message(stderr, exit_code).partition("\n")[0]
    assert first_line == f"{cause} (the command ended with exit code {exit_code})"


def causes(stdout, stderr=""):
    """Return the cause that the engine finds, and the one that the SDK finds."""
    result = ExecResult(exit_code=1, stdout=stdout.encode(), stderr=stderr.encode())
    in_sdk = sdk_message(stderr, stdout=stdout).rpartition(" (the command ended")[0]
    return {failure_cause(result, str), in_sdk}


@pytest.mark.parametrize(
    ("stdout", "stderr", "cause"),
    [
        ("port in use\nbye", "could not start", "port in use"),
        ("error: x\nbye", "could not start", "error: x"),
        ("cache not found, downloading", "fatal: x", "fatal: x"),
        ("no changes", "could not start", "could not start"),
        ("2 tests failed\nbye", "warning", "2 tests failed"),
        ("some data", "warning", "warning"),
        ("some data", "", ""),
    ],
)
def test_stdout_is_quoted_only_if_it_reports_a_problem(stdout, stderr, cause):
    assert causes(stdout, stderr) == {cause}


@pytest.mark.parametrize(
    "credential",
    [
        *("password=hunter2", '"api_key": "hunter2"', "DB_PASS=hunter2", "--token hunter2"),
        *("https://me:hunter2@host/", "https://host/?sig=hunter2", "Bearer hunter2"),
        *("AWS_SECRET_ACCESS_KEY=hunter2", "Authorization: Basic hunter2"),
        *('key="password" value="hunter2"', "AGE-SECRET-KEY-hunter2"),
        *("curl -u admin:hunter2", "curl -u 'admin:a hunter2'", "['-u', 'admin:hunter2']"),
        *("['-H', 'Authorization: Bearer hunter2']", "['--password', 'hunter2']"),
        *("password: hunter2", "password='a hunter2'", "sshpass -p hunter2", "://me:a@hunter2@b"),
    ],
)
def test_a_credential_is_hidden_and_its_line_is_kept(credential):
    output = f"could not log in\nerror: {credential} is invalid\n"
    (cause,) = causes(output) | causes("", output)
    assert cause.startswith("error: ")
    assert MASK in cause
    assert "hunter2" not in cause + sdk_message(f"{output}b: denied")
    assert last_error_line(ExecResult(exit_code=1, stderr=output.encode()), str) == cause


@pytest.mark.parametrize(
    ("line", "cause"),
    [
        ("password: permission denied", None),
        ("cat: tls.key: No such file or directory", None),
        ("chpasswd: (user a) failed", None),
        ("passwd: user 'a' does not exist", None),
        ("ssh://git@host/a: refused", None),
        ("https://me:hunter2@host/a: refused", f"https://{MASK}@host/a: refused"),
        ("token=hunter2 has expired", f"token={MASK} has expired"),
    ],
)
def test_a_line_about_a_credential_still_gives_its_cause(line, cause):
    assert causes(line) | causes("", line) == {cause or line}


@pytest.mark.parametrize(
    "fatal", ["a.c:1: error: ‘y’ undeclared", "error: pathspec 'v2' did not match", "KeyError: 'a'"]
)
def test_a_later_error_that_names_something_beats_a_tolerated_one(fatal):
    assert causes("", f"rm: old.pid: No such file\n{fatal}\nerror: didn't start") == {fatal}


def test_hiding_a_value_leaves_no_part_of_a_secret():
    secrets = Secrets([f"{SECRET[:9]} {SECRET[9:]}"])
    result = ExecResult(exit_code=1, stderr=f"error: token={SECRET[:9]} {SECRET[9:]}".encode())
    assert failure_cause(result, secrets.mask) == f"error: token={MASK}"
    for line in lines_with_secret_parts(result, secrets.mask):
        secrets.add(line)
    assert set(SECRET).isdisjoint(secrets.mask(sdk_message(result.error_text)))


@pytest.mark.parametrize(
    "piece", ["a", "error[", "Error ", "key ", "key='a", "-u", "://", "*", "\x9d", "\b"]
)
def test_a_very_long_line_is_searched_quickly(piece):
    started = time.process_time()
    assert causes("not " + piece * 30_000, "error: x") == {"error: x"}
    assert causes("", "not " + piece * 30_000)
    assert time.process_time() - started < 3


def test_the_sdk_keeps_the_other_last_lines():
    output = "0\n1\nno luck\nerror: x\n  ^\n10%\r20%\n"
    first = "error: x (the command ended with exit code 1)"
    assert sdk_message(output) == f"{first}\n1\nno luck\n  ^\n20%"
    assert sdk_message("\x1b[0m\n", stdout=output) == f"{first}\nno luck"
    assert CommandFailed(RunResult("", output, 1)).result.stderr == output


def test_other_modules_quote_no_colours_or_links():
    stderr = b"\x1b[1m\x1b[Kno \x1b]8;;http://a\x07disk\x1b]8;;\x07\x1b[m\x1b[K\n\x1b[?25h"
    assert error_summary(ExecResult(exit_code=1, stderr=stderr)) == "no disk"


def test_the_engine_and_the_sdk_agree():
    pieces = [*CONTROLS, "error: x", "word", " ", "x: not found", " no ", " exit ", "token=", "日"]
    pieces += ["\u0301", "\b\b", "\x1b[J", "\x1b[1K", "\x9d0;x\x9c"]
    for seed in range(500):
        rng = random.Random(seed)
        outputs = ["".join(rng.choices(pieces, k=rng.randint(0, 60))) for _ in range(2)]
        streams = list(map(failed_output.terminal_lines, outputs))
        assert streams == list(map(sdk_output.terminal_lines, outputs)), seed
        assert "".join(streams[0]).isprintable(), seed
        assert failed_output.quoted_lines(*streams) == sdk_output.quoted_lines(*streams), seed


@pytest.mark.parametrize(
    "name", ["_REASON", "_LABEL", "_COMPLAINT", "_SIGN_OFF", "_NAME", "_CREDENTIAL"]
)
def test_the_engine_and_the_sdk_search_for_the_same_words(name):
    assert getattr(failed_output, name).pattern == getattr(sdk_output, name).pattern


@pytest.mark.parametrize(
    "output",
    [
        f"key {SECRET}\rerror: x",
        f"error: {SECRET[:9]}\n",
        f"key {SECRET[:14]}\r{SECRET[14:]} is bad",
        f"error: key {SECRET[:6]}\n{SECRET[6:14]}\n{SECRET[14:]} is bad",
        f"key {SECRET[:14]}\n{SECRET[14:]} error: x",
        f"error: {SECRET[:6]}\x1b[K{SECRET[6:14]}\n{SECRET[14:]}",
        f"error: {SECRET[:17]}\x1b[31m{SECRET[17:]}",
        f"error: {SECRET[:6]}#\b{SECRET[6:]}",
        f"error: {SECRET}" + "\b" * 9 + "#",
        f"error: {SECRET[:6]}\n10%\r{SECRET[6:]}",
        *(f"error: {SECRET[:7]}{control}{SECRET[7:]}" for control in ("\a", "\0", "\x1b(B")),
    ],
)
@pytest.mark.parametrize("stream", ["stderr", "stdout"])
def test_no_part_of_a_secret_is_quoted(output, stream):
    texts = {"stderr": "a warning", "stdout": "", stream: output}
    secrets = Secrets([SECRET])
    result = ExecResult(exit_code=1, **{name: text.encode() for name, text in texts.items()})
    assert set(SECRET).isdisjoint(failure_cause(result, secrets.mask))
    for line in lines_with_secret_parts(result, secrets.mask):
        secrets.add(line)
    assert set(SECRET).isdisjoint(secrets.mask(sdk_message(**texts)))


@pytest.mark.parametrize("control", CONTROLS)
def test_a_secret_may_contain_a_control_character(control):
    secret = SECRET[:7] + control + SECRET[7:]
    secrets = Secrets([secret])
    result = ExecResult(exit_code=1, stderr=f"error: {secret} is bad".encode())
    assert set(SECRET).isdisjoint(failure_cause(result, secrets.mask))
    for line in lines_with_secret_parts(result, secrets.mask):
        secrets.add(line)
    assert set(SECRET).isdisjoint(secrets.mask(sdk_message(result.error_text)))


def test_a_whole_secret_does_not_hide_its_line():
    secrets = Secrets([SECRET])
    result = ExecResult(exit_code=1, stderr=f"10%\r\x1b[1merror: {SECRET} is bad\nbye".encode())
    assert failure_cause(result, secrets.mask) == f"error: {MASK} is bad"
    assert lines_with_secret_parts(result, secrets.mask) == []
