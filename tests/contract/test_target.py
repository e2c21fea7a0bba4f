"""The contract of POSIX targets, tested locally and over SSH."""

from __future__ import annotations

import asyncio
import io
import os
import random
import signal
import stat
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import cast

import pytest

from preflight.control import bind_kill_event
from preflight.errors import Reason, TargetError
from preflight.events import Stream
from preflight.interfaces.target import KillReport, Target
from preflight.templating.references import KNOWN_KEYS
from tests.support.locking_plugin import assert_cleans_up
from tests.support.processes import (
    LineCollector,
    cancel_when_ready,
    kill_and_wait,
    sleepers,
    start_daemon,
    unique_duration,
    until_exists,
    wait_for_no_sleepers,
    wait_for_sleeper,
)
from tests.support.shown_lines import ShownLines
from tests.support.ssh_fixtures import TargetFixture
from tests.support.streams import (
    MIB,
    DigestSink,
    SlowSink,
    SlowSource,
    digest_of,
    wait_for_temporary,
    write_large,
    write_zeros,
)
from tests.support.waiting import default_timeout

EVERY_BYTE = bytes(range(256))


@asynccontextmanager
async def entered(exec_target: TargetFixture) -> AsyncGenerator[Target]:
    async with default_timeout(), exec_target.target as target:
        yield target


async def test_probe_identifies_the_machine(exec_target: TargetFixture) -> None:
    async with entered(exec_target) as target:
        assert target.info.runtime_kind == "posix-shell"
        assert target.info.family == "linux"
        assert target.info.hostname


async def test_facts_are_complete_and_omit_internal_variables(exec_target: TargetFixture) -> None:
    async with entered(exec_target) as target:
        facts = await target.facts()
        shape = {
            name: dict.fromkeys(cast("dict[str, object]", fact))
            if name in ("os", "memory", "machine")
            else None
            for name, fact in facts.items()
        }
        assert {**shape, "own": None} == KNOWN_KEYS["facts"]
        variables = cast("dict[str, str]", facts["env"])
        assert "PATH" in variables
        assert not [name for name in variables.keys() - os.environ.keys() if "PREFLIGHT_" in name]
        assert facts["disks"]
        assert cast("dict[str, str]", facts["os"])["arch"] in ("amd64", "arm64", "386")
        locale = await target.exec('printf %s "${LC_ALL-none}"')
        assert variables.get("LC_ALL", "none") == locale.text


async def test_streams_are_separate_and_failure_is_a_result(exec_target: TargetFixture) -> None:
    async with entered(exec_target) as target:
        result = await target.exec("printf out; printf err >&2; exit 3")
        assert (result.stdout, result.stderr, result.exit_code) == (b"out", b"err", 3)
        assert not result.truncated


async def test_signal_exit_code_is_128_plus_its_number(exec_target: TargetFixture) -> None:
    async with entered(exec_target) as target:
        for name in ("KILL", "TERM", "HUP", "SEGV"):
            code = (await target.exec(f"kill -s {name} $$; sleep 5")).exit_code
            assert code == 128 + getattr(signal, f"SIG{name}"), name


async def test_syntax_errors_and_unknown_commands_are_results(exec_target: TargetFixture) -> None:
    async with entered(exec_target) as target:
        assert (await target.exec("if")).exit_code == 2
        assert (await target.exec("no-such-command-here")).exit_code == 127
        assert (await target.exec("exit 0\nexit 5")).exit_code == 0
        assert (await target.exec("")).exit_code == 0


@pytest.mark.full_except("local-ready\\n", "ssh root-ready\\n", "ssh with one session-1%\\rready")
@pytest.mark.parametrize("message", ["ready\n", "ready", "1%\rready"])
async def test_lines_arrive_while_the_script_runs(exec_target: TargetFixture, message: str) -> None:
    """The script continues only after its first line or prompt has arrived."""
    go = exec_target.folder / "go"
    watch = LineCollector()

    def on_line(stream: Stream, text: str) -> None:
        watch(stream, text)
        if text == "ready":
            go.touch()

    text = message.replace("%", "%%")
    script = f"printf '{text}'; while [ ! -e '{go}' ]; do sleep 0.02; done; echo done"
    async with entered(exec_target) as target:
        result = await target.exec(script, on_line=on_line)
    assert watch.of("out") == ["ready", "done"]
    assert result.text == f"{message}done\n"


async def test_slowly_written_line_is_one_line(exec_target: TargetFixture, folder: Path) -> None:
    shown = ShownLines()

    def on_line(stream: Stream, text: str) -> None:
        shown(stream, text)
        (folder / text).touch()

    first, second = until_exists(folder / "lamp"), until_exists(folder / "1%")
    script = rf"printf lamp; {first}; echo ' worn'; printf 1%%; {second}; printf '\r2%%'"
    async with entered(exec_target) as target:
        await target.exec(script, on_line=on_line)
    assert shown.lines == ["lamp worn", "2%"]


async def test_each_stream_is_whole_and_in_order(exec_target: TargetFixture) -> None:
    watch = LineCollector()
    script = "i=0; while [ $i -lt 500 ]; do echo o$i; echo e$i >&2; i=$((i+1)); done"
    async with entered(exec_target) as target:
        result = await target.exec(script, on_line=watch)
    assert watch.of("out") == [f"o{number}" for number in range(500)]
    assert watch.of("err") == [f"e{number}" for number in range(500)]
    assert result.stdout == "".join(f"o{number}\n" for number in range(500)).encode()


async def test_binary_data_passes_unchanged(exec_target: TargetFixture) -> None:
    shuffled = bytearray(EVERY_BYTE * 40)
    random.Random(7).shuffle(shuffled)
    async with entered(exec_target) as target:
        result = await target.exec("cat; cat >&2 </dev/null", stdin=bytes(shuffled))
    assert result.stdout == shuffled


@pytest.mark.full_for("ssh")
async def test_stdin_of_any_size_arrives(exec_target: TargetFixture) -> None:
    async with entered(exec_target) as target:
        for size in (1, 75, 76, 77, 65_535, 65_536, 65_537, 300_000, 3_000_000):
            data = random.Random(size).randbytes(size)
            result = await target.exec("cat", stdin=data, keep_bytes=size)
            assert result.stdout == data, size
            assert not result.truncated
            assert (await target.exec("head -c 1 >/dev/null; echo ok", stdin=data)).text == "ok\n"
            assert (await target.exec("exec true", stdin=data)).exit_code == 0


@pytest.mark.usefixtures("whole_lines")
async def test_invalid_utf8_is_replaced_in_lines(exec_target: TargetFixture) -> None:
    """A stray byte is replaced, and a character split across chunks is joined."""
    watch = LineCollector()
    script = r"printf 'a\303'; sleep 0.05; printf '\251b\n'; printf '\351\n'; printf '\200\n'"
    async with entered(exec_target) as target:
        result = await target.exec(script, on_line=watch)
    assert watch.of("out") == ["aéb", "\ufffd", "\ufffd"]
    assert result.stdout == "aéb\n".encode() + b"\xe9\n\x80\n"


async def test_output_resembling_a_marker_is_output(exec_target: TargetFixture) -> None:
    forged = "\\036" + "0" * 24 + " E 0\\n"
    script = f"printf '{forged}'; printf '{forged}' >&2; printf '\\036'; exit 4"
    async with entered(exec_target) as target:
        result = await target.exec(script)
        assert result.exit_code == 4
        assert result.stdout == b"\x1e" + b"0" * 24 + b" E 0\n\x1e"
        assert (await target.exec("echo next")).text == "next\n"


async def test_escape_sequences_pass_unchanged(exec_target: TargetFixture) -> None:
    """They are sanitised for display, but recorded as they are."""
    async with entered(exec_target) as target:
        assert (await target.exec(r"printf '\033[2J\033]0;x\007'")).stdout == b"\x1b[2J\x1b]0;x\x07"


async def test_variables_arrive_unchanged_and_do_not_persist(exec_target: TargetFixture) -> None:
    value = 'it\'s "$HOME" `id` \\ é 秘密\nsecond line\t*'
    async with entered(exec_target) as target:
        result = await target.exec('printf %s "$A_b1"', env={"A_b1": value})
        assert result.text == value
        assert (await target.exec('echo "[$A_b1]"')).text == "[]\n"


async def test_a_script_of_any_length_runs(exec_target: TargetFixture) -> None:
    filler = "# it's a comment\n" * 20_000
    async with entered(exec_target) as target:
        result = await target.exec(f"{filler}cat; exit 7", stdin=b"in")
        assert (result.stdout, result.exit_code) == (b"in", 7)


async def test_nul_in_a_script_is_an_error(exec_target: TargetFixture) -> None:
    async with entered(exec_target) as target:
        with pytest.raises(TargetError):
            await target.exec("echo \0")
        assert (await target.exec("echo on")).text == "on\n"


async def test_truncated_output_is_still_streamed_in_full(exec_target: TargetFixture) -> None:
    watch = LineCollector()
    async with entered(exec_target) as target:
        result = await target.exec("seq 1 20000", on_line=watch, keep_bytes=100)
    assert len(result.stdout) == 100
    assert result.truncated
    assert watch.of("out")[-1] == "20000"
    assert len(watch.lines) == 20_000


async def test_scripts_do_not_share_shell_state(exec_target: TargetFixture) -> None:
    async with entered(exec_target) as target:
        await target.exec("cd /; umask 000; export LEFT=1; set -e; trap '' TERM; exec >/dev/null")
        result = await target.exec('pwd; umask; echo "[$LEFT]"; false; echo on')
        assert result.text.split()[-2:] == ["[]", "on"]
        assert not result.text.startswith("/\n")
        assert result.text.split()[1] != "0000"


async def test_scripts_run_concurrently(exec_target: TargetFixture) -> None:
    """Each waits for the others, so running them in sequence would hang."""
    names = "abc"
    all_started = " && ".join(f"[ -e {exec_target.folder}/{name} ]" for name in names)

    async def meet(target: Target, name: str) -> str:
        wait = f"until {all_started}; do sleep 0.01; done"
        return (await target.exec(f"touch {exec_target.folder}/{name}; {wait}; echo {name}")).text

    async with entered(exec_target) as target:
        async with asyncio.TaskGroup() as group:
            met = [group.create_task(meet(target, name)) for name in names]
        assert [task.result() for task in met] == [f"{name}\n" for name in names]
        many = 8  # more than there are shells
        async with asyncio.TaskGroup() as group:
            turns = [group.create_task(target.exec(f"echo {n}")) for n in range(many)]
        assert [task.result().text for task in turns] == [f"{n}\n" for n in range(many)]


@pytest.mark.full_for("ssh", "ssh root")
async def test_leftover_processes_keep_running(exec_target: TargetFixture) -> None:
    seconds = unique_duration()
    try:
        async with entered(exec_target) as target:
            result = await target.exec(f"sleep {seconds} & echo started")
            assert result.text == "started\n"
            assert (await target.exec("echo next")).text == "next\n"
        await wait_for_sleeper(seconds)
    finally:
        kill_and_wait(*sleepers(seconds))


async def test_cancel_kills_a_process_despite_nohup(exec_target: TargetFixture) -> None:
    seconds = unique_duration()
    script = f"trap 'exit 0' TERM; nohup sleep {seconds} >/dev/null 2>&1 & echo ready; wait"
    async with entered(exec_target) as target:
        await cancel_when_ready(target, script)
        await wait_for_no_sleepers(seconds)


async def test_grandchild_holding_the_streams_does_not_block(exec_target: TargetFixture) -> None:
    seconds = unique_duration()
    async with entered(exec_target) as target:
        try:
            result = await target.exec(start_daemon(f"sleep {seconds}"))
            assert result.exit_code == 0
            await wait_for_sleeper(seconds)
        finally:
            kill_and_wait(*sleepers(seconds))


@pytest.mark.usefixtures("long_grace")
async def test_cancel_kills_the_group_and_reports_it(exec_target: TargetFixture) -> None:
    seconds = unique_duration()
    sleep = f"sleep {seconds} &"  # all are forked before the cancel
    tree = f"{sleep} {sleep} sh -c '{sleep} {sleep} echo ready; wait' & wait"
    async with entered(exec_target) as target:
        reports = await cancel_when_ready(target, tree)
        assert sleepers(seconds) == []
        assert [(report.op, report.how, report.survivors) for report in reports] == [
            ("exec", "SIGTERM", [])
        ]
        assert reports[0].pid > 1
        assert (await target.exec("echo still here")).text == "still here\n"


@pytest.mark.usefixtures("long_grace")
async def test_cancel_spares_concurrent_scripts(exec_target: TargetFixture) -> None:
    seconds, other = unique_duration(), unique_duration()
    async with entered(exec_target) as target, asyncio.TaskGroup() as group:
        concurrent = group.create_task(target.exec(f"sleep {other} & wait; echo not reached"))
        reports = await cancel_when_ready(target, f"echo ready; exec sleep {seconds}")
        assert [report.how for report in reports] == ["SIGTERM"]
        assert sleepers(seconds) == []
        await wait_for_sleeper(other)
        concurrent.cancel()
    await wait_for_no_sleepers(other)


@pytest.mark.full_for("ssh")
async def test_sigkill_follows_an_ignored_sigterm(exec_target: TargetFixture) -> None:
    seconds = unique_duration()
    stubborn = (
        f"trap '' TERM INT HUP; sleep {seconds} & echo ready; sleep {seconds}; sleep {seconds}"
    )
    async with entered(exec_target) as target:
        reports = await cancel_when_ready(target, stubborn)
        assert sleepers(seconds) == []
        assert [(report.how, report.survivors) for report in reports] == [("SIGKILL", [])]
        assert reports[0].elapsed_ms >= 1000


IGNORES_SIGTERM = "trap 'echo stays' TERM; echo ready; while :; do sleep 0.05; done"


@pytest.mark.usefixtures("long_grace")
@pytest.mark.parametrize("when", ["first", "later"])
async def test_forced_kill_skips_the_grace_period(exec_target: TargetFixture, when: str) -> None:
    """The kill is requested either before or during the grace period."""
    reports: list[KillReport] = []
    kill, watch = asyncio.Event(), LineCollector()
    async with entered(exec_target) as target:
        async with asyncio.TaskGroup() as group:
            with bind_kill_event(kill):
                running = group.create_task(
                    target.exec(IGNORES_SIGTERM, on_line=watch, on_kill=reports.append)
                )
            await watch.wait(lambda seen: "ready" in seen.of("out"))
            if when == "first":
                kill.set()
            running.cancel()
            if when == "later":
                await watch.wait(lambda seen: "stays" in seen.of("out"))
                kill.set()
        assert [(report.how, report.survivors) for report in reports] == [("SIGKILL", [])]
        assert ("stays" in watch.of("out")) == (when == "later")
        assert (await target.exec("echo on")).text == "on\n"


@pytest.mark.usefixtures("long_grace")
async def test_sigterm_handler_can_finish(exec_target: TargetFixture) -> None:
    left = exec_target.folder / "cleaned"
    script = (
        f"trap 'sleep 0.3; touch {left}; exit 1' TERM; echo ready; while :; do sleep 0.05; done"
    )
    async with entered(exec_target) as target:
        await cancel_when_ready(target, script)
        assert left.exists()


async def test_stopped_process_is_killed(exec_target: TargetFixture) -> None:
    seconds = unique_duration()
    script = f"sleep {seconds} & kill -s STOP $!; echo ready; wait"
    async with entered(exec_target) as target:
        reports = await cancel_when_ready(target, script)
        assert sleepers(seconds) == []
        assert reports[0].survivors == []


async def test_a_writer_that_never_stops_can_be_cancelled(exec_target: TargetFixture) -> None:
    async with entered(exec_target) as target:
        reports = await cancel_when_ready(target, "echo ready; while :; do echo x; done")
        assert reports[0].survivors == []
        assert (await target.exec("echo y")).text == "y\n"


async def test_file_round_trip(file_target: TargetFixture) -> None:
    async with entered(file_target) as target:
        for size in (0, 1, 65_536, 65_537, 3_000_000):
            data = random.Random(size).randbytes(size)
            path = file_target.folder / f"new {size}" / "deep" / 'it\'s $(a) `b` "c" é\n.bin'
            await target.put_file(str(path), data)
            assert path.read_bytes() == data
            assert stat.S_IMODE(path.stat().st_mode) == 0o644
            assert await target.get_file(str(path)) == data
            assert os.listdir(path.parent) == [path.name]


async def test_a_mode_is_set_or_kept(file_target: TargetFixture) -> None:
    async with entered(file_target) as target:
        for size in (10, 200_000):
            path = file_target.folder / f"f{size}"
            await target.put_file(str(path), b"a" * size, mode=0o600)
            assert stat.S_IMODE(path.stat().st_mode) == 0o600
            await target.put_file(str(path), b"b" * size)
            assert stat.S_IMODE(path.stat().st_mode) == 0o600
            await target.put_file(str(path), b"b" * size, mode=0o755)
            assert stat.S_IMODE(path.stat().st_mode) == 0o755
            assert path.read_bytes() == b"b" * size


@pytest.mark.parametrize("size", [10, 200_000])
async def test_symlink_is_preserved(file_target: TargetFixture, size: int) -> None:
    (file_target.folder / "real").write_bytes(b"old")
    (file_target.folder / "real").chmod(0o666)
    (file_target.folder / "link").symlink_to("real")
    async with entered(file_target) as target:
        await target.put_file(str(file_target.folder / "link"), b"n" * size)
    assert (file_target.folder / "link").is_symlink()
    assert (file_target.folder / "real").read_bytes() == b"n" * size


@pytest.mark.parametrize("size", [10, 200_000])
async def test_special_files_and_folders_are_not_replaced(
    file_target: TargetFixture, size: int
) -> None:
    os.mkfifo(file_target.folder / "fifo", 0o666)
    (file_target.folder / "sub").mkdir(mode=0o777)
    async with entered(file_target) as target:
        for name in ("fifo", "sub"):
            with pytest.raises(TargetError, match=f"can't write .*{name}"):
                await target.put_file(str(file_target.folder / name), b"x" * size)
            with pytest.raises(TargetError, match=f"can't read .*{name}"):
                await target.get_file(str(file_target.folder / name))
    assert sorted(os.listdir(file_target.folder)) == ["fifo", "sub"]
    assert os.listdir(file_target.folder / "sub") == []


async def test_missing_file_is_named_in_the_error(file_target: TargetFixture) -> None:
    async with entered(file_target) as target:
        with pytest.raises(TargetError, match=r"can't read .*/missing.*: No such file") as caught:
            await target.get_file(str(file_target.folder / "missing"))
        assert caught.value.reason is Reason.TARGET_ERROR


async def test_file_over_the_limit_is_not_read(file_target: TargetFixture) -> None:
    path = file_target.folder / "f"
    path.write_bytes(b"x" * 101)
    path.chmod(0o644)
    async with entered(file_target) as target:
        with pytest.raises(TargetError, match="has 101 bytes, more than the 100"):
            await target.get_file(str(path), limit_bytes=100)
        assert await target.get_file(str(path), limit_bytes=101) == b"x" * 101


async def test_large_file_is_streamed_both_ways(file_target: TargetFixture) -> None:
    there, back = file_target.folder / "there", file_target.folder / "back"
    digest = write_large(file_target.folder / "here", 8 * MIB + 1)
    async with entered(file_target) as target:
        with (file_target.folder / "here").open("rb") as source:
            source.seek(100)  # the whole file is sent, whatever the position
            await target.put_file(str(there), source, mode=0o644)
        assert digest_of(there) == digest
        with back.open("wb") as sink:
            assert await target.get_file(str(there), into=sink) == b""
        assert digest_of(back) == digest


async def test_size_limit_applies_to_streams(file_target: TargetFixture) -> None:
    async with entered(file_target) as target:
        for size in (0, 10, 200_000):
            path, sink = file_target.folder / f"f{size}", DigestSink()
            await target.put_file(str(path), io.BytesIO(b"x" * size))
            assert await target.get_file(str(path), into=sink, limit_bytes=size) == b""
            assert sink.size == size
            if size:
                message = f"has {size} bytes, more than the {size - 1}"
                with pytest.raises(TargetError, match=message):
                    await target.get_file(str(path), into=sink, limit_bytes=size - 1)
            assert sink.size == size


async def test_a_sink_that_is_full_is_an_error(file_target: TargetFixture) -> None:
    path = file_target.folder / "f"
    path.write_bytes(b"x" * 3_000_000)
    path.chmod(0o644)
    async with entered(file_target) as target:
        message = r"can't save the download of .*: No space left"
        with (
            open("/dev/full", "wb", buffering=0) as sink,
            pytest.raises(TargetError, match=message),
        ):
            await target.get_file(str(path), into=sink)
        assert len(await target.get_file(str(path))) == 3_000_000


@pytest.mark.full_for("ssh with one session", "ssh")
async def test_cancelled_put_leaves_no_temporary_file(file_target: TargetFixture) -> None:
    """The temporary file is also private while it exists."""
    path = file_target.folder / "f"
    path.write_bytes(b"old")
    path.chmod(0o666)
    async with entered(file_target) as target:
        source = SlowSource(b"n" * (100 * MIB))
        putting = asyncio.ensure_future(target.put_file(str(path), source))
        await wait_for_temporary(file_target.folder)
        modes = [entry.stat().st_mode & 0o077 for entry in file_target.folder.glob(".preflight-*")]
        assert not any(modes)
        putting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await putting
        assert os.listdir(file_target.folder) == ["f"]
        assert path.read_bytes() == b"old"
        await target.put_file(str(path), b"new")
    assert path.read_bytes() == b"new"


async def test_cancel_stops_a_get(file_target: TargetFixture) -> None:
    path = file_target.folder / "f"
    write_zeros(path, 200 * MIB)
    path.chmod(0o644)
    async with entered(file_target) as target:
        sink = SlowSink()
        getting = asyncio.ensure_future(target.get_file(str(path), into=sink))
        async with default_timeout():
            await sink.begun.wait()
        getting.cancel()
        with pytest.raises(asyncio.CancelledError):
            await getting
        size = sink.size
        assert size < 200 * MIB
        assert (await target.exec("echo on")).text == "on\n"
        assert sink.size == size
    assert os.listdir(file_target.folder) == ["f"]


async def test_plugin_cleans_up_after_a_cancel(exec_target: TargetFixture, tmp_path) -> None:
    async with entered(exec_target) as target:
        await assert_cleans_up(target, tmp_path, exec_target.folder)
