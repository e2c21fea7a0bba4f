"""The expensive tests of ``../test_command_forms.py``."""

from __future__ import annotations

import asyncio
import json
import os
import shutil
from collections.abc import AsyncGenerator, Iterator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from pathlib import Path

import pytest

from preflight.errors import CommandLostError, ModuleError, NotStartedError
from preflight.interfaces.target import Become
from preflight.targets.ssh import shell as ssh_shell
from tests.e2e.ssh.test_command_forms import pytestmark as pytestmark
from tests.e2e.ssh.test_command_forms import run_as, script_folder, stubborn
from tests.support.bench_run import Usage
from tests.support.command import preflight
from tests.support.fleet import inventory
from tests.support.modules import Workbench, workbench
from tests.support.processes import (
    kill_and_wait,
    sleepers,
    start_daemon,
    unique_duration,
    wait_for_no_sleepers,
)
from tests.support.releases import Release
from tests.support.ssh_fixtures import ssh_over, ssh_target
from tests.support.sshd import Sshd, sshd
from tests.support.system_shell import SYSTEM_SHELLS, run_on, server_with_shell
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout, eventually

# `exec` runs a task with cmd or script. A plugin's command is a script, which may have input.
FORMS = ("cmd", "script", "creates", "shebang", "shebang-creates", "plugin", "plugin-input")
OWN_PATH = '#!/bin/bash\necho "$0"'
RUNS_ITSELF = '#!/bin/sh\n[ "$1" ] || exec "$0" again\necho "$0"'


@pytest.fixture(scope="module", params=SYSTEM_SHELLS)
def server(request: pytest.FixtureRequest) -> Iterator[Sshd]:
    with server_with_shell(request.param) as running:
        yield running


@asynccontextmanager
async def bench_on(server: Sshd, folder: Path, user: str = "") -> AsyncGenerator[Workbench]:
    async with default_timeout(), workbench(folder) as bench, ssh_target(server) as target:
        bench.change_context(target=target, become=Become(user=user) if user else None)
        yield bench


@pytest.mark.parametrize("way", ["ssh", "sudo", "local", "local sudo"])
@pytest.mark.parametrize("form", FORMS)
async def test_cancel_leaves_nothing(server, folder, form, way) -> None:
    seconds = unique_duration()
    user = {"sudo": "plain", "local sudo": "nobody"}.get(way, "")
    async with bench_on(server, folder, user) as bench:
        if way.startswith("local"):
            bench.change_context(target=bench.target)
        running = asyncio.create_task(run_as(form, bench, stubborn(seconds)))
        await bench.wait_for_line("ready")
        stored = script_folder(bench, form)
        running.cancel()
        with pytest.raises(asyncio.CancelledError):
            await running
        assert sleepers(seconds) == []
        assert not (stored and stored.exists())


@pytest.mark.parametrize("escape", ["daemon", "no mark"])
@pytest.mark.parametrize("form", FORMS)
async def test_lost_connection_leaves_nothing(server, folder, monkeypatch, form, escape):
    """The control shell has not even heard of the command."""
    monkeypatch.setattr(ssh_shell, "_REGISTER_S", 300)
    seconds = unique_duration()
    script = stubborn(seconds, has_daemon=escape == "daemon", has_mark=escape == "daemon")
    async with default_timeout(), workbench(folder) as bench, AsyncExitStack() as stack:
        line = await stack.enter_async_context(proxy(server.port))
        bench.change_context(target=await stack.enter_async_context(ssh_over(line, server)))
        running = asyncio.create_task(run_as(form, bench, script))
        await bench.wait_for_line("ready")
        stored = script_folder(bench, form)
        line.cut()
        with pytest.raises(CommandLostError):
            await running
        await wait_for_no_sleepers(seconds)
        await eventually(lambda: not (stored and stored.exists()))


@pytest.mark.parametrize("form", FORMS)
async def test_cancel_waits_for_the_clean_up_of_a_script(server, folder, form) -> None:
    script = f"trap 'sleep 0.1; touch {folder}/clean; exit' TERM; sleep 1000 & echo ready; wait"
    async with bench_on(server, folder) as bench:
        running = asyncio.create_task(run_as(form, bench, script))
        await bench.wait_for_line("ready")
        running.cancel()
        with pytest.raises(asyncio.CancelledError):
            await running
    assert (folder / "clean").exists()


async def test_daemons_of_finished_commands_survive_a_lost_connection(server, folder) -> None:
    seconds = unique_duration()
    try:
        async with default_timeout(), workbench(folder) as bench, proxy(server.port) as line:
            async with ssh_over(line, server) as target:
                bench.change_context(target=target)
                for form in FORMS:
                    await run_as(form, bench, start_daemon(f"sleep {seconds}"))
                line.cut()
            # Each daemon holds its command's two outputs, and a cat discards each of those.
            left = sorted([f"sleep {seconds}", "cat", "cat"] * len(FORMS))
            await eventually(lambda: sorted(each.command for each in server.processes()) == left)
            assert len(sleepers(seconds)) == len(FORMS)
    finally:
        kill_and_wait(*sleepers(seconds))


async def test_signal_to_its_own_group_ends_only_the_command(server, folder) -> None:
    async with bench_on(server, folder) as bench:
        shell = (await bench.ctx.exec("echo $PPID")).text
        for form in FORMS[:5]:
            with pytest.raises(ModuleError, match="exit code 130"):
                await run_as(form, bench, "kill -INT $$; sleep 5")
            await run_as(form, bench, "trap 'echo handled' INT; kill -INT 0")
        assert bench.lines == [("out", "handled")] * 5
        assert (await bench.ctx.exec("echo $PPID")).text == shell


@pytest.mark.parametrize("user", ["", "plain"])
async def test_env_applies_only_to_the_command(server, folder, user) -> None:
    (folder / "tool").symlink_to(shutil.which("printenv") or "")
    (folder / "own-bash").symlink_to("/bin/bash")
    env = {"PATH": str(folder), "TMPDIR": "/no/such", "LD_PRELOAD": "/no/such.so"}
    async with bench_on(server, folder, user) as bench:
        for target in (bench.ctx.target, bench.target):
            bench.change_context(target=target)
            if user and target is bench.target:
                bench.change_context(become=Become(user="nobody"))
            for params, programs in (
                ({"cmd": "tool", "args": ["PATH"]}, 1),
                ({"script": "tool PATH", "creates": str(folder / "never")}, 1),
                ({"script": "#!/usr/bin/env own-bash\ntool PATH"}, 3),
            ):
                bench.lines.clear()
                await bench.apply("shell", env=env, **params)
                assert [text for stream, text in bench.lines if stream == "out"] == [str(folder)]
                assert sum("such.so" in text for _, text in bench.lines) == programs
            result = await bench.ctx.exec("tool PATH", env={"PATH": str(folder)})
            assert (result.text, result.error_text) == (f"{folder}\n", "")


@pytest.mark.parametrize("shell", ["dash", "busybox"])
async def test_script_is_stored_where_it_fits_and_can_run(shell, folder) -> None:
    with server_with_shell(shell, "SetEnv TMPDIR=/run/temp HOME=/run/home") as server:

        def mount(place: str, options: str) -> None:
            run_on(server, f"mkdir -p {place}; mount -t tmpfs -o size=64k,{options} none {place}")

        def fill(*places: str) -> None:
            run_on(server, "".join(f"! cat /dev/zero >{p}/junk 2>/dev/null\n" for p in places))

        async def place_of(script: str) -> str:
            await bench.apply("shell", script=script)
            return str(Path(bench.lines.pop()[1]).parents[1])

        mount("/run", "mode=755")
        run_on(server, "mkdir -p /run/sshd /run/user/1; chmod 1777 /run/user/1")  # not ours
        for place in ("/run/temp", "/dev/shm", "/var/tmp", "/run/user/47001", "/run/home"):
            mount(place, "uid=47001")
        async with bench_on(server, folder) as bench:
            assert await place_of(RUNS_ITSELF) == "/run/temp"
            mount("/run/temp", "noexec")
            assert await place_of(RUNS_ITSELF) == "/run/user/47001"
            fill("/run/user/47001")
            assert await place_of(RUNS_ITSELF) == "/dev/shm"
            fill("/dev/shm", "/var/tmp", "/run/home")
            assert await place_of(OWN_PATH) == "/run/temp"
            fill("/run/temp")
            with pytest.raises(NotStartedError, match="cannot store the script"):
                await place_of(OWN_PATH)
            await bench.apply("shell", script="#!/bin/sh\necho ran")
            assert bench.lines[-1] == ("out", "ran")
            for script in ("echo a | awk '{print $0}'", 'echo a | awk "{print \\$0}"'):
                bench.lines.clear()
                await bench.apply("shell", script=script)
                assert bench.lines == [("out", "a")]
            with pytest.raises(ModuleError, match="no-space-to-store-the-script"):
                await bench.apply("shell", script='[ "$1" ] || exec "$0" again')
        assert run_on(server, "find /run /dev/shm /var/tmp -name 'preflight-script*'") == ""


async def test_account_that_cannot_enter_the_home_starts_in_an_empty_folder(server, folder):
    # All servers share /tmp, and the folder is named after the account, so that needs its own name.
    user = f"plain{server.port}"
    run_on(server, f'echo "{user}:$(grep ^plain: /etc/passwd | cut -d: -f2-)" >>/etc/passwd')
    empty, script = Path(f"/tmp/preflight-empty-{user}"), "pwd; ls -A; ! touch stray 2>/dev/null"
    run_on(server, "mount -t tmpfs none /dev/shm")
    server.home("free").chmod(0o700)
    try:
        async with bench_on(server, folder, user) as bench:
            for form in FORMS[:5]:
                await run_as(form, bench, script)
            assert bench.lines == [("out", str(empty))] * 5
            with pytest.raises(NotStartedError, match="cannot enter working_dir"):
                await run_as("script", bench, script, working_dir=".")

            empty.rmdir()
            empty.symlink_to(server.home("plain"))
            await run_as("script", bench, script)
            assert bench.lines[-1] == ("out", f"/dev/shm/preflight-empty-{user}")
    finally:
        server.home("free").chmod(0o755)
        with suppress(FileNotFoundError):
            (os.unlink if empty.is_symlink() else os.rmdir)(empty)


@pytest.mark.parametrize(
    "params",
    [
        pytest.param({"cmd": "/bin/true", "env": {"PATH": "/usr/bin:/bin"}}, id="cmd"),
        pytest.param({"script": "/bin/true; awk '{print $0}'"}, id="script"),
        pytest.param({"script": "#!/bin/bash\n/bin/true"}, id="shebang"),
    ],
)
def test_command_starts_no_more_processes_than_in_release_0_17(tmp_path, params) -> None:
    (tmp_path / "old").mkdir()
    release = Release("0.17.0", tmp_path / "old")
    with sshd() as server:
        (tmp_path / "preflight.yml").write_text(json.dumps(inventory(server, ["a"])))

        def processes(run, params: dict[str, object], count: int) -> int:
            tasks = [{"name": str(number), "shell": params} for number in range(count)]
            (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
            before = Usage.of(server)
            assert run(tmp_path, "apply", "site.yml").code == 0
            return Usage.of(server).since(before).processes

        def processes_each(run) -> int:
            """Rounding drops what the login and the run itself need, which may vary a little."""
            return round((processes(run, params, 41) - processes(run, params, 1)) / 40)

        assert 0 < processes_each(preflight) <= processes_each(release.preflight)
