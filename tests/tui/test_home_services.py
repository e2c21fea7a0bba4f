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
from tests.support.secret_project import encrypt, make_key
from tests.tui.harness import open_app
from tests.tui.test_home_jobs import is_following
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


async def test_a_journal_is_followed_as_masked_text_until_the_viewer_closes(machine, tmp_path):
    encrypt("hunter2-long", tmp_path / "cms.age", make_key(tmp_path))
    secrets = {"identity": "key.txt", "entries": {"cms": {"file": "cms.age"}}}
    config = {"inventory": {"hosts": [machine.host("a")]}, "secrets": secrets}
    Path("preflight.yml").write_text(json.dumps(config))
    log(machine, "\x1b]0;title\x07\x1b[2J[b]first")
    log(machine, "from another unit", "OBJECT_SYSTEMD_UNIT=cups.service")
    async with open_app(ConsoleApp()) as ui:
        await ui.press("l")
        await ui.sees("player.service on a", "sensor.service of admin on a", "An app's log")
        assert "cups" not in ui.text
        await ui.press("enter")
        await ui.sees("[b]first", "live")
        log(machine, "login hunter2-long accepted")
        await ui.sees("login ****** accepted", "2 lines")
        assert "\x1b" not in ui.text
        assert is_following()
        await ui.press("escape")
        await ui.until(lambda: not is_following())
    machine.wait_for("! pgrep -x 'journalctl|sshd-session'")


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


async def test_a_service_is_restarted_only_where_the_playbook_runs_it(monkeypatch):
    hosts = [{"name": name, "address": "127.0.0.1"} for name in "ab"]
    hosts.append({"name": "w", "address": "127.0.0.1", "transport": "winrm"})
    Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    monkeypatch.setattr(services, "_SETTLE_S", 0)
    commands = []

    async def run_command(argv, *_args, **_options):
        commands.append(argv)
        return ChildExit(0, "")

    async with open_app(app := ConsoleApp()) as ui:
        app.jobs.run_command = run_command
        await ui.press("a", "m", "r")
        await ui.sees("Restart which app or service?", "sensor.service of admin")
        await ui.press("enter")
        await ui.sees("Restart it on 2 machines", "Left out, without this service: w")
        await ui.press("escape", "m", "r")
        await ui.sees("Restart which app or service?")
        await ui.press("down", "enter")
        await ui.sees("Restart it on a")
        await ui.press("y")
        await ui.until(lambda: any(argv[0] == "exec" for argv in commands))
    params = {"name": "sensor.service", "state": "restarted", "user": "admin"}
    module = ["--module=service", f"--params={json.dumps(params)}", "--apply"]
    assert [argv for argv in commands if argv[0] == "exec"] == [
        ["exec", "--become", "--output=json", "-t", "a", *module]
    ]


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


@pytest.mark.full_for(has_app=True)
@pytest.mark.parametrize("has_app", [False, True])
async def test_a_restart_asks_for_apps_only_if_a_playbook_has_one(has_app):
    hosts = [{"name": "b", "address": "127.0.0.1"}]
    Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    if has_app:
        app_task = "  - {uses: preflight/linux-kiosk, with: {url: 'http://127.0.0.1'}}\n"
        Path("site.yml").write_text(PLAYBOOK + app_task)
    commands = []

    async def run_command(argv, *_args, **_options):
        commands.append(argv[0])
        return ChildExit(0, "")

    async with open_app(app := ConsoleApp(), (80, 24)) as ui:
        app.jobs.run_command = run_command
        await app.home.validated()
        assert [report.errors for report in app.home.reports.values()] == [[]]
        await ui.press("m", "r")
        await ui.sees("player.service")
        assert commands == ["facts"] * has_app
        if not has_app:
            await ui.press("y")
            await ui.until(lambda: commands == ["exec"])


async def test_the_verdict_says_the_problem():
    hosts = [{"name": name, "transport": "local"} for name in "ab"]
    Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    check = {"name": "Guide", "shell": {"script": "echo '[b]no sensor' >&2; exit 1"}}
    Path("site.yml").write_text(json.dumps({"tasks": [{"debug": {"msg": "x"}}], "health": [check]}))
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.press("a", "m", "h")
        await ui.sees("a: Guide: ", "[b]no sensor", "Also not healthy: b.")
