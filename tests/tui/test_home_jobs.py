"""Apps, logs and earlier commands, from the home screen's menu."""

import asyncio
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import psutil
import pytest

from preflight_tui.console.actions.jobs import _result_of
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.engine_process import Child
from preflight_tui.console.feed.history import earlier_commands
from preflight_tui.console.home.log_viewer import LiveLogViewer, LogViewer
from tests.support.command import preflight
from tests.support.secret_project import encrypt, make_key
from tests.tui.harness import open_app
from tests.tui.terminal import PYTHON


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("preflight.yml").write_text("inventory: {hosts: [{name: alpha, transport: local}]}")


def is_following():
    try:
        children = psutil.Process().children()
        running = [child for child in children if child.status() != psutil.STATUS_ZOMBIE]
        return any("--for-viewer" in child.cmdline() for child in running)
    except psutil.NoSuchProcess:
        return True  # look again


async def test_the_details_show_the_last_known_custom_facts_without_running_them(tmp_path):
    config = Path("preflight.yml")
    config.write_text(f"{config.read_text()}\nfacts:\n  player: echo build-14 | tee -a calls\n")
    assert (await asyncio.to_thread(preflight, tmp_path, "facts")).code == 0
    config.write_text(f"{config.read_text()}  screen: echo 4k | tee -a calls\n")
    async with open_app(ConsoleApp(), (100, 45)) as ui:
        await ui.press("enter")
        await ui.sees("Custom facts", "own.player", "build-14", "own.screen", "not gathered yet")
    assert Path("calls").read_text() == "build-14\n"


async def test_the_prompt_for_variables_lists_them_without_secrets(monkeypatch):
    monkeypatch.setenv("DOOR", "hunter2")
    hosts = "{name: alpha, transport: local, vars: {hall: east}}, {name: beta, transport: local}"
    Path("preflight.yml").write_text(f"inventory: {{hosts: [{hosts}]}}")
    variables = "version: '1.4', db: {password: hunter2}, door: '{{ env.DOOR }}'"
    Path("site.yml").write_text(f"vars: {{{variables}}}\ntasks: [file: {{dest: a, content: b}}]")
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.press("2", "$")
        await ui.sees("Variables of site.yml", "1.4", "db.password", "(differs by machine)")
        assert "hunter2" not in ui.text
        await ui.press("escape")
        await ui.sees("2 of 2")


async def test_earlier_commands_come_back_unless_they_have_a_secret(tmp_path):
    Path("key").write_text("hunter2hunter2")
    for script in ("echo {{ x }}", "echo hunter2hunter2"):
        command = ["exec", "-t", "alpha", "--secret-var=key=@key", "--", script]
        subprocess.run([*PYTHON, "--no-ui", *command], check=True, capture_output=True)
    assert earlier_commands(tmp_path) == ["echo {{ x }}"]
    async with open_app(ConsoleApp(), (160, 45)) as ui:
        await ui.press("!", *"draft", "up", "up", "down")
        await ui.sees("run on alpha: draft")
        await ui.press("up", "enter")
        await ui.sees("echo {{ x }} on alpha")
        await ui.press("y")
        await ui.sees("FINISHED")
        await ui.press("1")
        assert "defined in" not in ui.text


@pytest.mark.parametrize("viewer", [LogViewer, LiveLogViewer])
async def test_a_log_is_shown_without_the_secrets_of_the_project(viewer, tmp_path):
    encrypt("hunter2-long", tmp_path / "cms.age", make_key(tmp_path))
    with Path("preflight.yml").open("a") as config:
        config.write("\nsecrets: {identity: key.txt, entries: {cms: {file: cms.age}}}")
    Path("a.log").write_text("login hunter2-long accepted\n")
    async with open_app(ConsoleApp()) as ui:
        ui.app.push_screen(viewer(ui.app.home, "alpha", "a.log"))
        await ui.sees("login ****** accepted")


async def test_a_cancelled_job_closes_its_channel_although_all_threads_are_busy():
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
    release = threading.Event()
    busy = asyncio.get_running_loop().run_in_executor(None, release.wait)
    child = Child(["status"], ".")
    job = asyncio.create_task(_result_of(child, to_end=True))
    await asyncio.sleep(0)
    job.cancel()
    await asyncio.wait([job])
    release.set()
    await busy
    await asyncio.to_thread(int)  # which queues behind the job's thread
    assert child._channel.fileno() == -1
