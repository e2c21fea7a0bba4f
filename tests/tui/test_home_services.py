"""Watched services in the home screen's menu, and the viewer for their journals."""

import asyncio
import json
import shlex
from pathlib import Path

import pytest
from msgspec.structs import replace

from preflight.errors import TargetError
from preflight.events import TaskFinished
from preflight.events.codec import encode
from preflight.fetch.journal import JournalTail
from preflight.fetch.log_text import LogUpdate
from preflight.project.inventory.hosts import Host
from preflight.records.apps import App, AppList
from preflight.targets.ssh.target import SshTarget
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.home import services
from preflight_tui.console.home.validation import Report, Service
from screenshots.shots import Shot, capture, create_app
from tests.support.debian13 import Debian13
from tests.tui.harness import open_app
from tests.tui.test_snapshots import pytestmark as needs_pinned_versions

PLAYBOOK = """\
become: true
tasks:
  - service: {name: player, state: running}
  - service: {name: cups, state: stopped}
  - service: {name: sensor, state: running, user: admin}
    when: target.name == 'a'
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("site.yml").write_text(PLAYBOOK)


@pytest.fixture
def machine(tmp_path):
    with Debian13(tmp_path / "lab") as machine:
        machine.wait_for("test -S /run/systemd/journal/socket")
        yield machine


def log(machine, message, unit="OBJECT_SYSTEMD_UNIT=player.service", account="root"):
    """Write to the real journal. The lab has no systemd, so a field names the unit."""
    entry = shlex.quote(f"MESSAGE={message}\n{unit}")
    machine.run(f"printf '%s\\n' {entry} | runuser -u {account} -- logger --journald")
    machine.wait_for(f"journalctl --all -n 3 | grep -qF -e {shlex.quote(message[-4:])}")


async def test_a_journal_skips_a_flood_and_survives_a_restart(machine):
    host = Host(**machine.host("a"), ssh_config=False)
    async with SshTarget(host) as target:
        tail = JournalTail(target, "sensor.service", "admin")
        assert await tail.read() == LogUpdate("sensor.service", [])
        log(machine, "root's own", "USER_UNIT=sensor.service")
        log(machine, "early", "USER_UNIT=sensor.service", "admin")
        assert [line.split()[-1] for line in (await tail.read()).lines] == ["early"]
        assert (await tail.read()).lines == []

        for end in ("cut!", "last"):
            log(machine, "x" * 40_000 + end, "USER_UNIT=sensor.service", "admin")
        flood = await tail.read()
        assert [line[-4:] for line in flood.lines] == ["last"]
        assert "left out" in flood.note

        machine.run("echo other >/run/boot; mount --bind /run/boot /proc/sys/kernel/random/boot_id")
        assert (await tail.read()).note == "the machine has restarted"
        machine.run("rm /usr/bin/journalctl")
        with pytest.raises(TargetError, match=r"cannot read the journal: .*journalctl: not found"):
            await tail.read()


async def test_a_failed_restart_shows_the_journal_that_its_error_refers_to():
    hosts = [{"name": "b", "address": "127.0.0.1"}]
    Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    error = "it did not stay running; its journal is in the task's output"
    failed = TaskFinished(target="b", status="failed", error=error, output_tail=["no such font"])

    async def run_command(argv, *_args, **_options):
        return ChildExit(1, encode(failed).decode()) if argv[0] == "exec" else ChildExit(0, "")

    async with open_app(app := ConsoleApp()) as ui:
        app.jobs.run_command = run_command
        await ui.press("m", "r")
        await ui.sees("Restart it on b")
        await ui.press("y")
        await ui.sees("Could not restart", "| no such font")


async def _crashing_journal(_name, service, on_update):
    lines = [
        "Mar 14 09:52:04 systemd[1]: Started sensor.service - Door sensor.",
        "Mar 14 09:52:07 node[812]: [error] \x1b[31mcannot open /dev/ttyUSB0\x1b[0m",
        "Mar 14 09:52:07 systemd[1]: sensor.service: Failed with result 'exit-code'.",
    ]
    on_update(LogUpdate(service.unit, lines))
    await asyncio.Future()


@pytest.mark.parametrize(
    "keys",
    [
        pytest.param(("m", "r"), id="restart", marks=needs_pinned_versions),
        pytest.param(("l",), id="logs", marks=needs_pinned_versions),
        pytest.param(("l", "down", "enter"), id="journal", marks=needs_pinned_versions),
    ],
)
def test_screen_matches_snapshot(keys, snap_compare):
    shot = Shot("museum", keys=keys)
    app = create_app(shot)
    home = app.home
    names = [status.host.name for status in home.overview.targets]
    name = next(s.host.name for s in home.overview.targets if s.host.transport == "ssh")
    home.choices.marked = {name}
    home.apps[name] = AppList(asked_at="", apps=[App(name="player", state="healthy", log="a.log")])
    home.reports = {"site.yml": Report(services={n: [Service("sensor.service")] for n in names})}
    home.validate_playbooks = lambda: None
    home.follow_journal = _crashing_journal

    async def before(pilot):
        await capture(pilot, shot)

    assert snap_compare(app, terminal_size=shot.size, run_before=before)


def test_a_machine_that_has_turned_out_to_be_windows_has_no_services():
    home = create_app(Shot("museum")).home
    linux, other, *_ = (status for status in home.overview.targets if status.sighting.info)
    sighting = replace(other.sighting, info=replace(other.sighting.info, family="windows"))
    home.overview.targets = [linux, replace(other, sighting=sighting)]
    names = [linux.host.name, other.host.name]
    home.reports = {"site.yml": Report(services={name: [Service("a")] for name in names})}
    assert services.services_on(home, names) == {Service("a"): [linux.host.name]}
