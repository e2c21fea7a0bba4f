"""``doctor`` against OpenSSH, with a fault injected at each step."""

import asyncio
import json
import pty
import shutil
import signal
import socket
import sys

import msgspec
import pytest

from preflight_tui.command.parser import parse
from tests.support.command import RunningCommand, environment, preflight
from tests.support.doctor import OPERATIONS, assert_fails_at, diagnosed, steps
from tests.support.doctor import short_pause as short_pause
from tests.support.ssh_fixtures import host_of
from tests.support.sshd import new_key, sshd, sudo_skip_reason
from tests.support.waiting import advance_clock, wait_until

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")

LOGIN = ["port", "host key", "login"]


@pytest.fixture
def server(servers):
    return servers.isolated()


def with_program(servers, folder, name, script):
    """Return a server on which a script replaces a program."""
    (folder / name).write_text(f"#!/bin/sh\n{script}\n")
    (folder / name).chmod(0o755)
    return servers.isolated(f"SetEnv PATH={folder}:/usr/sbin:/usr/bin:/sbin:/bin")


async def test_warns_that_acls_are_lost_without_a_tool_that_reads_them(servers, folder):
    (folder / "getfacl").symlink_to("cp")
    report = await diagnosed(host_of(with_program(servers, folder, "cp", "exit 127"), "free"))
    assert report.passed, report.results
    (warning,) = (result for result in report.results if result.status == "warning")
    assert "loses its ACL, if it has one: install the package acl" in warning.detail


async def test_wrong_password_is_tried_once():
    with sshd("PubkeyAuthentication no", isolated=True) as server:
        report = await diagnosed(host_of(server, "asks", password="not the password"))
        assert_fails_at(report, "login", "refused")
        log = server.folder / "sshd.log"
        await asyncio.to_thread(wait_until, lambda: "Failed password" in log.read_text())
        assert log.read_text().count("Failed password") == 1


async def test_closed_port_directly_and_behind_a_jump_host(server):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        host = host_of(server, port=closed.getsockname()[1])
        assert_fails_at(await diagnosed(host), "port", "refused")
        report = await diagnosed(msgspec.structs.replace(host, jump=(host_of(server),)))
    assert_fails_at(report, "port", "through the jump host")
    assert steps(report, "ok") == ["settings", "name", *LOGIN]


async def test_port_without_an_ssh_server(server):
    async def stay_silent(reader, writer):
        await reader.read(1)  # the client's banner
        await advance_clock(300)
        await reader.read()
        writer.close()

    async with await asyncio.start_server(stay_silent, "127.0.0.1", 0) as listener:
        port = listener.sockets[0].getsockname()[1]
        report = await diagnosed(host_of(server, port=port, timeout=300.0))
    assert_fails_at(report, "port", "no SSH banner")
    assert steps(report, "ok") == ["settings", "name"]


async def test_changed_host_key(server, tmp_path):
    known = tmp_path / "known_hosts"
    key = new_key(tmp_path / "other")
    known.write_text(f"[127.0.0.1]:{server.port} {key.export_public_key().decode()}")
    report = await diagnosed(host_of(server, known_hosts_file=str(known)))
    assert_fails_at(report, "host key", "SHA256:")


async def test_refused_shell_that_repeats_the_password(servers):
    server = servers.isolated("ForceCommand echo no shell for open-sesame >&2; exit 1")
    report = await diagnosed(host_of(server, password="open-sesame"))
    assert_fails_at(report, "shell", "no shell for ******")
    assert "open-sesame" not in repr(report.results)


async def test_wrong_sudo_password(server):
    report = await diagnosed(host_of(server, "asks"), sudo_password="not-this-one")
    assert_fails_at(report, "elevation", "password")


async def test_altered_input(servers, folder):
    script = f'{shutil.which("cat")} "$@" | sed -u s/^preflight-doctor$/garbled/'
    server = with_program(servers, folder, "cat", script)
    assert_fails_at(await diagnosed(host_of(server)), "stdin pause", "garbled")


@pytest.mark.full_for("file-live output")
@pytest.mark.parametrize(("after", "step"), [("file", "live output"), ("live output", "cancel")])
async def test_machine_goes_down(tmp_path, after, step):
    with sshd(f"SetEnv TMPDIR={tmp_path}") as server:

        def switch_off(result):
            if result.step == after:
                server.process.kill()
                wait_until(lambda: not server.processes(), lambda: "the machine is still running")

        server.processes()  # identifies the namespace while it exists
        report = await diagnosed(host_of(server, "root"), switch_off)
    assert steps(report, "failed") == [step, "cleanup"]
    (left,) = tmp_path.glob("pfdoctor-*")
    assert f"{left} may remain" in report.results[-1].detail


def write_inventory(folder, *hosts):
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))


def test_command_reports_every_target_as_text_and_json(tmp_path):
    broken = {"name": "broken", "address": "127.0.0.1", "transport": "winrm"}
    write_inventory(tmp_path, broken, {"name": "here", "transport": "local"})
    (tmp_path / "temp").mkdir()
    env = environment(tmp_path, TMPDIR=str(tmp_path / "temp"))
    outcome = preflight(tmp_path, "doctor", "--output", "json", env=env)
    first, second = json.loads(outcome.out)["targets"]
    assert (outcome.code, first["passed"], second["passed"]) == (1, False, True)
    assert [step["step"] for step in second["steps"]] == [*OPERATIONS, "cleanup"]
    assert not list((tmp_path / "temp").iterdir())
    text = preflight(tmp_path, "doctor", "-t", "broken").out
    assert "FAILED    settings" in text
    assert first["steps"][0]["remedy"] in text


def test_interrupted_command_finishes_its_report(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = {"address": "127.0.0.1", "port": silent.getsockname()[1]}
        write_inventory(tmp_path, {"name": "slow", "timeout": "5m", **address})
        with RunningCommand(tmp_path, ["doctor"]) as command, silent.accept()[0]:
            command.send(signal.SIGINT)
            outcome = command.end()
    assert outcome.code == 130
    assert "cancelled port" in outcome.out


def test_modules_need_confirmation(tmp_path, monkeypatch):
    write_inventory(tmp_path, {"name": "broken", "address": "127.0.0.1", "transport": "winrm"})
    outcome = preflight(tmp_path, "doctor", "--modules", stdin="y\n")
    assert (outcome.code, outcome.out) == (2, "")
    assert "--yes" in outcome.err
    monkeypatch.chdir(tmp_path)
    args = parse(["doctor", "--modules"], "preflight")
    master, slave = pty.openpty()
    with open(master, "wb", buffering=0) as keyboard, open(slave) as terminal:
        monkeypatch.setattr(sys, "stdin", terminal)
        for answer, code in ((b"\n", 130), (b"y\n", 1)):
            keyboard.write(answer)
            assert args.handler(args) == code
