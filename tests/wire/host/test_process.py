"""The lifetime of plugin processes and the events that report it."""

from __future__ import annotations

import asyncio
import fcntl
import os
import time
from pathlib import Path

import pytest

from preflight.control import Stopped
from preflight.errors import Reason
from preflight.events import PluginReady, PluginSpawned, PluginStderr, PluginStopped
from preflight.plugins.exec_errors import BUSY_RETRY_DELAYS_S
from tests.support.busy import held_open_for_writing
from tests.support.fake_plugin import (
    R2,
    abort,
    after_handshake,
    close,
    daemon,
    eof,
    exit_with,
    gate,
    is_alive,
    note,
    open_fds,
    open_gate,
    open_tty,
    output,
    read,
    sleep,
    stderr,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.support.processes import kill_and_wait
from tests.support.waiting import (
    default_timeout,
    wait_forever,
    yield_to_loop,
)


@in_loop
async def test_detects_exit_while_a_daemon_holds_stdout(tmp_path: Path) -> None:
    # The exit of the process itself is what counts.
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(daemon(note("daemon"), sleep(60)), read(), exit_with(7))
    )
    harness = PluginHarness()
    async with harness.open():
        start = time.monotonic()
        failure = await harness.failure(plugin)
        assert time.monotonic() - start < 30
        kill_and_wait(plugin.pid_of("daemon"))
        assert "status 7" in failure.message


@in_loop
async def test_reads_final_output_while_a_daemon_holds_stdout(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(daemon(sleep(3)), read(), write(output("bye") + R2), exit_with(0)),
    )
    harness = PluginHarness()
    async with harness.open():
        assert not (await harness.check(plugin)).needs_change
        assert harness.lines == ["bye"]


@in_loop
async def test_detects_early_exit_despite_a_daemon(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, daemon(note("daemon"), sleep(60)), exit_with(7))
    harness = PluginHarness()
    async with harness.open():
        start = time.monotonic()
        failure = await harness.failure(plugin)
        assert time.monotonic() - start < 30
        kill_and_wait(plugin.pid_of("daemon"))
        assert "status 7" in failure.message


@pytest.mark.usefixtures("io_backend")
@in_loop
async def test_crash_is_reported_and_the_next_task_restarts_the_plugin(
    tmp_path: Path,
) -> None:
    noise = stderr(b"".join(b"line %d\n" % number for number in range(30)))
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), noise, abort()))
    harness = PluginHarness()
    async with harness.open():
        for task in ("one", "two", "three"):
            failure = await harness.failure(plugin, task)
            assert failure.reason is Reason.PLUGIN_CRASHED
            for part in ("killed by SIGABRT", "during check after ", "line 29", "line 10"):
                assert part in failure.message
            assert "line 9\n" not in failure.message
        last = await harness.failure(plugin, "four")
        assert last.reason is Reason.PLUGIN_CRASHED
        assert "not be restarted" in last.message
    assert len(harness.of(PluginSpawned)) == 3
    stopped = harness.of(PluginStopped)
    assert [(event.how, event.signal) for event in stopped] == [("crashed", "SIGABRT")] * 3
    assert stopped[0].stderr_tail[-1] == "line 29"


@in_loop
async def test_crash_report_omits_earlier_stderr(tmp_path: Path) -> None:
    caught = b"Traceback (most recent call last):\nValueError: the first task's problem\n"
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), stderr(caught), write(R2), read(), exit_with(1))
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin, "one")
        failure = await harness.failure(plugin, "two")
    assert "exited (status 1) during check" in failure.message
    assert "ValueError" not in failure.message
    assert {event.task for event in harness.of(PluginStderr)} == {"one"}


@in_loop
async def test_shows_an_unterminated_stderr_line(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), stderr(b"password: "), gate(), write(R2), read())
    )
    harness = PluginHarness()
    async with harness.open():
        checking = asyncio.ensure_future(harness.check(plugin))
        await harness.wait_for(PluginStderr)
        open_gate(harness.of(PluginSpawned)[0].pid)
        await checking
        assert [event.lines for event in harness.of(PluginStderr)] == [["password: "]]


@in_loop
async def test_plugin_has_no_terminal(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, open_tty(), *after_handshake(read(), write(R2), read()))
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert plugin.notes == ["No such device or address"]


@in_loop
async def test_failed_task_keeps_the_process(tmp_path: Path) -> None:
    fails = write(R2.replace(b'"needs_change":false', b'"needs_change":false,"error":"no"'))
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), fails, read(), write(R2.replace(b'"id":2', b'"id":3')), read()),
    )
    harness = PluginHarness()
    async with harness.open():
        with pytest.raises(Exception, match="no"):
            await harness.check(plugin)
        await harness.check(plugin, "two")
    assert len(harness.of(PluginSpawned)) == 1


@pytest.mark.usefixtures("io_backend")
@in_loop
async def test_normal_shutdown_waits_for_the_plugin(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), write(R2), eof(), sleep(0.3), note("saved"), exit_with(3)),
    )
    harness = PluginHarness()
    async with harness.open():
        await harness.check(plugin)
    assert plugin.notes == ["saved"]
    (stopped,) = harness.of(PluginStopped)
    assert (stopped.how, stopped.exit_code) == ("closed", 3)


@in_loop
async def test_never_writes_to_a_closed_stdin_descriptor(tmp_path: Path) -> None:
    # The descriptor number may already have been reused.
    operation = b'{"jsonrpc":"2.0","id":7,"method":"rm_rf"}\n'
    plugin = write_fake_plugin(
        tmp_path,
        *after_handshake(read(), write(R2), eof(), write(operation, times=100), sleep(0.3)),
    )
    harness = PluginHarness()
    watched = os.open(tmp_path / "other", os.O_RDWR | os.O_CREAT)
    async with harness.open():
        await harness.check(plugin)
        before = set(open_fds())
        closing = asyncio.ensure_future(harness.pool.close())
        await yield_to_loop(2)
        freed = before - set(open_fds())
        taken = [fcntl.fcntl(watched, fcntl.F_DUPFD_CLOEXEC, fd) for fd in sorted(freed)]
        assert set(taken) & freed
        await closing
        for fd in taken:
            os.close(fd)
    assert os.fstat(watched).st_size == 0
    os.close(watched)


@in_loop
async def test_inherits_the_environment_except_withheld_variables(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    variables = {
        "HTTPS_PROXY": "http://proxy:3128",
        "AWS_PROFILE": "kiosks",
        "MY_OWN": "a b",
        "LC_TIME": "C",
    }
    withheld = {
        "PREFLIGHT_AGE_IDENTITY": "hunter2",
        "CI_TOKEN": "hunter2",
        "VAULT_ADDR": "hunter2",
    }
    for name, value in {**variables, **withheld}.items():
        monkeypatch.setenv(name, value)
    plugin = write_fake_plugin(tmp_path, exit_with(0))
    seen = tmp_path / "seen"
    plugin.path.write_text(f"#!/bin/sh\nenv > {seen}\n", encoding="ascii")
    harness = PluginHarness(keep_from_plugins=("CI_TOKEN", "VAULT_*"))
    async with harness.open():
        await harness.failure(plugin)
    lines = seen.read_text(encoding="utf-8").splitlines()
    assert {f"{name}={value}" for name, value in variables.items()} <= set(lines)
    assert "hunter2" not in "".join(lines)


@in_loop
async def test_retries_a_busy_executable(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.undo()  # forking would avoid ETXTBSY
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), write(R2), read()))
    harness = PluginHarness()
    with held_open_for_writing(plugin.path) as writer:
        monkeypatch.setattr("preflight.plugins.session.BUSY_RETRY_DELAYS_S", writer.pauses())
        async with harness.open():
            assert not (await harness.check(plugin)).needs_change
        assert writer.has_closed


@in_loop
async def test_gives_up_on_a_permanently_busy_executable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.undo()  # forking would avoid ETXTBSY
    assert sum(BUSY_RETRY_DELAYS_S) == pytest.approx(2)
    monkeypatch.setattr("preflight.plugins.session.BUSY_RETRY_DELAYS_S", [0, 0])
    plugin = write_fake_plugin(tmp_path, exit_with(0))
    harness = PluginHarness()
    with held_open_for_writing(plugin.path):
        async with harness.open():
            failure = await harness.failure(plugin)
    assert failure.reason is Reason.PLUGIN_START
    assert f"{plugin.path} is still being written: retry when" in failure.message


@in_loop
async def test_pool_propagates_the_bodys_exception_unwrapped(tmp_path: Path) -> None:
    plugin = write_fake_plugin(tmp_path, *after_handshake(read(), write(R2), read()))
    harness = PluginHarness()

    async def fail() -> None:
        async with harness.open():
            await harness.check(plugin)
            raise KeyError("ours")

    with pytest.raises(KeyError, match="ours"):
        await fail()
    assert [event.how for event in harness.of(PluginStopped)] == ["closed"]


@in_loop
async def test_pool_that_is_cancelled_ends_its_plugins_first(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(R2), eof(), sleep(0.3), note("saved"))
    )
    harness = PluginHarness()
    ready = asyncio.Event()

    async def work() -> None:
        async with harness.open():
            await harness.check(plugin)
            ready.set()
            await wait_forever()

    working = asyncio.ensure_future(work())
    await ready.wait()
    working.cancel()
    await yield_to_loop()
    working.cancel()
    with pytest.raises(asyncio.CancelledError):
        await working
    assert plugin.notes == ["saved"]


@pytest.mark.usefixtures("real_exit_timeouts")
@in_loop
async def test_plugin_that_only_closes_its_pipes_is_ended(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), close(2), close(0), close(1), sleep(60))
    )
    harness = PluginHarness()
    async with harness.open():
        failure = await harness.failure(plugin)
        assert failure.reason is Reason.PLUGIN_CRASHED
        assert not is_alive(harness.of(PluginReady)[0].pid)


@in_loop
async def test_alternating_cancels_and_failures_leak_nothing(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(output("started")), sleep(60))
    )
    harness = PluginHarness()
    async with harness.open():
        before = len(open_fds())
        for number in range(5):
            calling = asyncio.ensure_future(harness.check(plugin, str(number)))
            async with default_timeout():
                while harness.lines.count("started") <= number:
                    await harness.wait_change()
            harness.control.cancel(f"box/{number}", "operator", kill=True)
            with pytest.raises(Stopped):
                await calling
            assert len(open_fds()) == before
