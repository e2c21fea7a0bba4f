"""The expensive tests of ``../test_wall_health.py``."""

import asyncio
import json
import os
import shutil
import signal
import subprocess
import threading
import time
from pathlib import Path

import pytest
from msgspec.structs import replace
from PIL import Image

from preflight.errors import Reason
from preflight.records.last_seen import LastSeenRecorder
from preflight.records.run_folders import list_runs
from preflight_tui.console.app import ConsoleApp
from screenshots.fleet_scenes import NOW, ago
from tests.e2e.rollouts import test_browser_health as browser
from tests.support.command import preflight
from tests.support.processes import alive, sleepers, unique_duration
from tests.support.sshd import sshd, sshd_skip_reason
from tests.support.tcp_proxy import proxy
from tests.support.waiting import wait_until
from tests.support.x11 import x_server
from tests.tui.harness import open_app
from tests.tui.terminal import PYTHON, on_pty, tmux
from tests.tui.test_home_live import break_down
from tests.tui.test_wall import add_screenshot, wall
from tests.tui.test_wall import project as project
from tests.tui.test_wall_health import settle


@pytest.fixture
def server():
    """An SSH server whose sessions can see the test's X server."""
    if reason := sshd_skip_reason():
        pytest.skip(reason)
    with sshd(isolated=False) as running:
        yield running


def write_inventory(folder, server, display):
    host = {
        "name": "lobby",
        "address": server.address,
        "port": server.port,
        "username": server.me,
        "private_key": str(server.key_file),
        "known_hosts_file": str(server.known_hosts()),
        "vars": {"screenshot_display": display},
    }
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))


PLAYBOOK = """\
targets: all
health: [{name: Page, shell: {script: "echo {{ target.name }} >> checks; test ! -e error"}}]
tasks: [{directory: {path: films}}]
"""


async def test_the_mark_follows_the_checks_but_no_refusal_or_block_is_repeated(project):
    Path("site.yml").write_text(PLAYBOOK)
    await asyncio.to_thread(preflight, project, "apply", "site.yml")
    add_screenshot(project, "shop", error="Defender", reason=Reason.ANTIVIRUS)
    add_screenshot(project, "cinema", error="wrong password", reason=Reason.SUDO_AUTH_FAILED)
    contacts = LastSeenRecorder(project)
    contacts.record_failure("tower", "wrong password", login_failed=True)
    contacts.save()
    Path("checks").unlink()
    Path("error").touch()
    async with wall() as ui:
        await ui.sees("✗ lobby", "✗ shop", "2 unhealthy")
        await settle(ui)
        Path("error").unlink()
        await ui.after(900)
        await ui.sees("✓ lobby")
    assert sorted(Path("checks").read_text().split()) == ["lobby", "lobby", "shop", "shop"]
    assert len(list_runs(project)) == 1


async def test_the_login_for_the_health_also_takes_the_next_picture(project):
    screen = project / "screen.png"
    host = {"name": "lobby", "transport": "local", "vars": {"screenshot_display": str(screen)}}
    Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))
    Image.linear_gradient("L").save(screen)
    async with wall(is_real=True) as ui:
        home, kinds = ui.app.home, []
        await settle(ui)
        await ui.after(25)
        carry_out = home.live.refresher.carry_out
        home.live.refresher.carry_out = lambda order: kinds.append(order.kind) or carry_out(order)
        Image.linear_gradient("L").resize((99, 99)).save(screen)
        await ui.after(5)
        assert home.shots["lobby"].width == 99
        await ui.after(9)
        assert kinds == ["health"]
        await ui.after(1)
        assert kinds == ["health", "picture"]


async def test_a_check_that_needs_a_password_shows_its_age_until_home_has_the_password(project):
    Path("site.yml").write_text(PLAYBOOK.replace("target.name", "vars.pin"))
    await asyncio.to_thread(preflight, project, "apply", "site.yml", "--var", "pin=first")
    async with open_app(ConsoleApp()) as ui:
        home = ui.app.home
        home.live.capture = lambda _name, **_: asyncio.sleep(0, True)
        home.choices.variables[str(home.folder / "site.yml")] = ["pin"]
        home.now = lambda: time.time() + 3 * 3600
        await ui.press("space", "v")
        await settle(ui)
        await ui.sees("healthy 3h", "health checked 3 hours ago", "screenshots live")
        home.now = time.time
        await ui.press("escape", "r")
        await ui.sees("Value of the secret variable pin")
        await ui.press(*"sesame-17", "enter")
        await ui.sees("LIVE")
        home.jobs.answers.clear()  # as after a run
        Path("error").touch()
        await ui.press("v")
        await ui.sees("1 unhealthy")


async def test_a_machine_that_reboots_comes_back_without_a_key(project, server):
    add_screenshot(project, "source")
    async with proxy(server.port) as line:
        known = server.known_hosts()
        known.write_text(known.read_text().replace(f":{server.port}", f":{line.port}"))
        host = {
            "name": "lobby",
            "address": server.address,
            "port": line.port,
            "username": server.me,
            "private_key": str(server.key_file),
            "known_hosts_file": str(known),
            "vars": {"screenshot_display": str(project / ".preflight/screenshots/source.png")},
        }
        Path("preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))
        async with wall(is_real=True) as ui:
            await ui.after(0)
            await ui.sees("1 online")
            line.shut_down()
            await ui.after(10)
            await ui.sees("1 offline")
            async with await asyncio.start_server(line.serve, "127.0.0.1", line.port):
                await ui.after(30)
                await ui.sees("1 online")
            assert not ui.app.home.shots["lobby"].error


@pytest.mark.parametrize("victim", ["launcher", "console"])
def test_a_killed_wall_leaves_no_process_or_connection(tmp_path, server, victim):
    add_screenshot(tmp_path, "source")
    write_inventory(tmp_path, server, str(tmp_path / ".preflight/screenshots/source.png"))
    seconds = unique_duration()
    hangs = f"health: [{{shell: {{script: sleep {seconds}}}}}]"
    (tmp_path / "site.yml").write_text(f"targets: all\n{hangs}\ntasks: [{{debug: {{msg: a}}}}]")

    def connections():
        return subprocess.check_output(["ss", "-Htn", "dport", str(server.port)])

    def children(pid):
        return [*map(int, subprocess.check_output(["pgrep", "-P", str(pid)]).split())]

    with on_pty(PYTHON, tmp_path, env={"XDG_STATE_HOME": str(tmp_path)}) as terminal:
        terminal.sees("lobby")
        terminal.press("v", "Screens")
        wait_until(lambda: terminal.read() or sleepers(seconds))
        assert connections()
        (console,) = children(launcher := terminal.process.pid)
        pids = [launcher, console, *children(console), *sleepers(seconds)]
        os.kill(console if victim == "console" else launcher, signal.SIGKILL)
        wait_until(lambda: terminal.read() or not (any(map(alive, pids)) or connections()))


@pytest.mark.xdist_group("screenshot")
@pytest.mark.skipif(not all(map(shutil.which, ("chromium", "tmux"))), reason="needs chromium, tmux")
def test_an_error_page_in_chromium_is_marked_and_cleared_without_a_key(tmp_path, server):
    write_inventory(tmp_path, server, ":91")
    (tmp_path / "site.yml").write_text(
        "targets: all\ntasks: [{shell: {cmd: 'true'}}]\n"
        "health: [{name: Screen, screen: {min_content: 5%}}]"
    )
    reloading = browser.EXHIBIT[browser.EXHIBIT.index("<script>") :]
    with (
        browser.web_server() as web,
        x_server(":91", "1280x720") as screen,
        browser.chromium(web.url, tmp_path / "profile", screen),
        tmux(tmp_path, (80, 24)) as terminal,
    ):

        def serve(*page):
            awaited, web.changed, web.page = web.changed, threading.Event(), page
            awaited.set()

        wait_until(lambda: browser.GREEN in browser.colours_on(screen))
        preflight(tmp_path, "facts")
        terminal.start(["env", f"XDG_STATE_HOME={tmp_path}", *PYTHON])
        terminal.sees("1 online")
        terminal.keys("v")
        terminal.sees("Screens", "1 healthy")  # a check has just passed, so the wait is longest
        serve(502, browser.BAD_GATEWAY + reloading)
        wait_until(lambda: "✗ lobby" in terminal.text, timeout_s=90)
        assert browser.shows_the_broken_page(screen, has_text=True)
        serve(200, browser.EXHIBIT)
        wait_until(lambda: "✓ lobby" in terminal.text, timeout_s=90)


async def test_the_apps_and_all_playbooks_share_one_login(project, server):
    write_inventory(project, server, "")
    for name in ("site", "films"):
        check = f"[{{shell: {{script: echo {name} >> {project}/checks}}}}]"
        Path(f"{name}.yml").write_text(f"targets: lobby\ntasks: {check}\nhealth: {check}")
    async with open_app(ConsoleApp()) as ui:
        await ui.press("r")
        await ui.sees("LIVE", "1 healthy")
        assert not ui.app.home.apps["lobby"].error
    assert sorted(Path("checks").read_text().split()) == ["films", "site"]
    assert (server.folder / "sshd.log").read_text().count("Accepted publickey") == 1


@pytest.mark.parametrize("keys", [["!"], ["enter"], ["v", "!"], ["v", "S"]], ids="".join)
async def test_a_machine_that_was_acted_on_stays_selected_on_home_and_the_wall(project, keys):
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        home, machines = ui.app.home, ui.app.screen
        home.live.capture = lambda _name, **_: asyncio.Event().wait()
        await ui.sees("lobby")
        await ui.press(*keys)
        ui.app.pop_screen()  # as the start of a run does
        if ui.app.screen is not machines:
            ui.app.pop_screen()
        await ui.until(lambda: ui.app.screen is machines)
        break_down(home, "shop", "dark")
        assert machines.selected == "lobby"
        await ui.press("v")
        assert ui.app.screen.selected == "lobby"


async def test_two_ages_on_a_tile_never_read_as_one(project):
    add_screenshot(project, "lobby")
    async with wall(lambda _name, **_: asyncio.Event().wait()) as ui:
        break_down(ui.app.home, "lobby", "", "healthy")
        ui.app.home.now = lambda: NOW.timestamp() + 60
        shot = replace(ui.app.home.shots["lobby"], taken_at=ago(-1))
        ui.app.home.gallery.add(shot, ui.app.home.gallery.image_path("lobby").read_bytes())
        await ui.press("enter")
        for width, label in ((28, "healthy 1m · image now"), (27, "healthy 1m ━")):
            await ui.pilot.resize_terminal(width, 24)
            await ui.sees(label)
