"""Playbooks with Windows modules and actions, from the command line over WinRM."""

import asyncio
import json
from contextlib import ExitStack

from preflight.modules.windows.reboot import WindowsReboot
from tests.support.command import preflight
from tests.support.processes import alive, kill_and_wait
from tests.support.waiting import eventually, wait_until
from tests.support.windows.modules import module_bench
from tests.support.windows.targets import connect, inventory_entry, write_project
from tests.support.wsman.server import wsman


def statuses(folder):
    """Apply the playbook and return the status of each task."""
    result = preflight(folder, "apply", "site.yml", "--output", "json")
    events = [json.loads(line) for line in result.out.splitlines()]
    assert result.code == 0, [event for event in events if event.get("error")]
    return [event["status"] for event in events if event["type"] == "task_finished"]


SERVICES = ("wuauserv", "UsoSvc", "WerSvc", "W32Time")
SITE = r"""
tasks:
  - name: Folder for the exhibit
    directory: {path: 'C:\Exhibit [1]'}
  - name: Settings
    file: {dest: 'C:\Exhibit [1]\app.ini', content: "title={{ title }}\n"}
  - name: Full screen
    registry:
      path: HKLM\SOFTWARE\Exhibit
      values: {FullScreen: true, Title: "{{ title }}"}
  - name: Mode
    module: environment
    params: {name: EXHIBIT_MODE, value: kiosk}
  - name: Clock
    service: {name: W32Time, state: running, startup_type: automatic}
  - name: Account
    user: {name: kiosk, password: secret, groups: [Users]}
  - name: Nightly restart
    scheduled_task:
      path: Exhibit
      name: Nightly restart
      execute: C:\Windows\System32\shutdown.exe
      arguments: /r /f /t 30
      trigger: daily
      start_at: "03:00"
      run_as: SYSTEM
      run_level: highest
  - name: Port
    firewall_rule: {name: Exhibit, direction: inbound, action: allow, protocol: tcp, ports: 8080}
  - name: Wait for the settings
    wait: {condition: file_exists, target: 'C:\Exhibit [1]\app.ini', timeout: 10s}
"""
TASKBAR_KEY = r"hkey_current_user\software\microsoft\windows\currentversion\explorer\stuckrects3"
ACTIONS = """
tasks:
  - {name: Machine, uses: preflight/windows-machine}
  - {name: Sign in, uses: preflight/autologin, with: {username: kiosk, password: x}}
  - {name: Power, uses: preflight/windows-power, with: {display_timeout_dc: 10}}
  - {name: Touch, uses: preflight/windows-input}
  - {name: Quiet, uses: preflight/windows-quiet-mode}
  - {name: Updates, uses: preflight/windows-update-lockdown}
  - name: Desktop
    uses: preflight/windows-shell
    with: {clear_desktop_shortcuts: false, taskbar_auto_hide: true, theme_mode: dark,
           clear_start_pins: true}
"""


def write_site(folder, server, playbook):
    config = {"inventory": {"hosts": [inventory_entry(server)]}, "vars": {"title": "Größe $x"}}
    (folder / "preflight.yml").write_text(json.dumps(config), encoding="utf-8")
    (folder / "site.yml").write_text(playbook, encoding="utf-8")
    server.machine["services"] = {
        name: {"status": "Stopped", "startup": "Manual"} for name in SERVICES
    }


def test_playbook_is_idempotent(server, tmp_path):
    write_site(tmp_path, server, SITE)
    assert statuses(tmp_path) == ["changed"] * 8 + ["ok"]
    written = server.folder / "C" / "Exhibit [1]" / "app.ini"
    assert written.read_text(encoding="utf-8") == "title=Größe $x\n"
    server.seen.clear()
    assert statuses(tmp_path) == ["ok"] * 9
    assert server.seen.count("Send") <= 9 + 2, "a satisfied task costs one round trip"


def test_the_playbook_of_init_works_on_a_machine_without_variables(server, tmp_path):
    assert preflight(tmp_path, "init").code == 0
    config = tmp_path / "preflight.yml"
    entry = json.dumps(inventory_entry(server) | {"name": "lobby"})
    config.write_text(config.read_text().replace("  hosts:\n", f"  hosts:\n    - {entry}\n"))
    for command in (["check"], ["apply", "--soak=0"], ["check", "--exit-code"]):
        result = preflight(tmp_path, *command, "site.yml", "-t", "lobby")
        assert result.code == 0, result
    written = server.folder / "C/Users/operator/example-kiosk/welcome.txt"
    assert written.read_text() == "Welcome to lobby\n"
    written.unlink()
    assert preflight(tmp_path, "health", "site.yml").code == 0
    (server.folder / "C/Users/operator/out-of-order").touch()
    assert preflight(tmp_path, "health", "site.yml").code == 1


def test_service_restarts_once_after_a_change(server, tmp_path):
    write_project(
        tmp_path,
        server,
        {"name": "Settings", "directory": {"path": r"C:\Exhibit"}},
        {"on_change": ["Settings"], "service": {"name": "Player", "state": "restarted"}},
    )
    player = {"status": "Running", "startup": "Automatic"}
    server.machine["services"] = {"Player": player}
    assert statuses(tmp_path) == ["changed", "changed"]
    assert statuses(tmp_path) == ["ok", "skipped"]
    assert server.machine["services"] == {"Player": {**player, "restarts": 1}}


def test_actions_are_idempotent(server, tmp_path):
    server.machine["registry"] |= {TASKBAR_KEY: {"settings": ["Binary", "AAAAAAAAAAAAAAAA"]}}
    write_site(tmp_path, server, ACTIONS)
    first = statuses(tmp_path)
    assert first.count("changed") > 15
    assert "failed" not in first
    policy = server.machine["registry"][
        r"HKEY_CURRENT_USER\Software\Policies\Microsoft\Windows\Explorer"
    ]
    assert policy["ConfigureStartPins"] == ["DWord", 1]
    pins = server.machine.path(policy["ConfigureStartPinsJSON"][1])
    assert json.loads(pins.read_text()) == {"pinnedList": []}
    assert set(statuses(tmp_path)) == {"ok", "skipped"}


def test_browser_restarts_for_a_new_url_only_on_request(server, tmp_path):
    machine, drive = server.machine, server.machine.drive
    machine["scheduler"] = {"detach": True}
    machine.write("C:/browser.exe")
    launcher = f"cd {drive}; grep -o 'page[0-9]' Kiosk/browser.json >>shown; >up; exec sleep 600"
    machine.install(r"%SystemRoot%\System32\WindowsPowerShell\v1.0\powershell.exe", launcher)

    def show(page, **inputs):
        inputs |= {"url": f"http://127.0.0.1/{page}", "browser": "C:/browser.exe"}
        return {"uses": "preflight/windows-browser", "with": {**inputs, "folder": r"C:\Kiosk"}}

    sign_in = [
        {"scheduled_task": {"path": "Preflight", "name": "Browser", "state": "running"}},
        {"wait": {"condition": "file_exists", "target": "C:/up"}},
    ]
    updates = show("page2"), show("page3", restart=True), show("page3", restart=True)
    write_project(tmp_path, server, show("page1"), *sign_in, *updates)
    try:
        assert statuses(tmp_path)[-1] == "skipped"
        wait_until(lambda: (drive / "shown").read_text().split() == ["page1", "page3"])
    finally:
        kill_and_wait(*filter(alive, machine["task_pids"].values()))


async def test_reboot_waits_through_shutdown_and_startup(tmp_path):
    """The machine first answers from the old boot, then not at all, then from a new boot."""
    reboot = WindowsReboot(poll_s=0.01)
    attempts: list[asyncio.StreamWriter] = []

    def hang_up(_reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        attempts.append(writer)
        writer.close()

    with ExitStack() as servers:
        first = servers.enter_context(ExitStack())
        server = first.enter_context(wsman(tmp_path / "machine"))
        server.machine["boot"] = {"stuck": True}
        async with connect(server) as target, module_bench(target, tmp_path) as bench:
            running = asyncio.ensure_future(reboot.apply({}, bench.ctx))
            await eventually(lambda: server.seen.count("Send") >= 6)
            assert not running.done()
            await asyncio.to_thread(first.close)
            server.machine["boot"] = {"requested": True}
            async with await asyncio.start_server(hang_up, "127.0.0.1", server.port):
                await eventually(lambda: len(attempts) > 2)
            assert not running.done()
            servers.enter_context(wsman(server.folder, port=server.port))
            assert (await running).message.startswith("rebooted in")


def test_concurrent_edits_of_one_object_all_arrive(server, tmp_path):
    key = r"HKEY_LOCAL_MACHINE\SOFTWARE\Exhibit"
    server.machine["registry"] = {key: {"Flags": ["Binary", "AAAAAA=="]}}
    loop = {"for_each": [0, 1, 2, 3], "concurrency": 4}
    value = {"name": "Flags", "patch": [{"offset": "{{ item }}", "data": 255}]}
    write_project(
        tmp_path,
        server,
        {"file_line": {"path": r"C:\lines", "line": "n{{ item }}"}, **loop},
        {"registry": {"path": key, "values": [value]}, **loop},
    )
    assert statuses(tmp_path) == ["changed", "changed"]
    assert server.machine.path(r"C:\lines").read_text().split() == ["n0", "n1", "n2", "n3"]
    assert server.machine["registry"][key] == {"Flags": ["Binary", "/////w=="]}
