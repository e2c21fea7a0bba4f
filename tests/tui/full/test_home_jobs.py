"""The expensive tests of ``../test_home_jobs.py``."""

import subprocess
from pathlib import Path

import pytest
from textual.events import Paste

from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.feed.history import earlier_commands
from preflight_tui.demo import fleet
from preflight_tui.demo.launcher import Player
from tests.tui.harness import open_app
from tests.tui.terminal import PYTHON
from tests.tui.test_home_jobs import _project as _project
from tests.tui.test_home_jobs import is_following


async def test_a_log_is_followed_and_searched_until_it_is_closed():
    async with open_app(ConsoleApp()) as ui:
        await ui.press("enter", "l")
        await ui.sees("log on alpha")
        await ui.press(*"*.log", "enter")
        await ui.sees("no such file", "not reading")
        Path("a.log").write_text("needle\n" + "hay\n" * 99 + "\x1b]0;title\x07\x1b[2J[b]safe\n")
        await ui.press("r")
        await ui.sees("[b]safe", "101 lines")
        assert "\x1b" not in ui.text
        await ui.press("/", *"need", "enter")
        await ui.sees("needle", "1 of 1", "paused")
        with Path("a.log").open("a") as log:
            log.write("needed later\n")
        await ui.sees("1 of 2")
        await ui.press("f")
        await ui.sees("needed later")
        assert is_following()
        await ui.press("escape", "escape")
        await ui.until(lambda: not is_following())
    assert not Path("fetched").exists()


async def test_an_app_stops_on_the_marked_targets_and_the_details_remember_it(monkeypatch):
    fleet.install(folder := Path("demo").absolute())
    monkeypatch.chdir(folder)
    async with open_app(ConsoleApp(), (160, 45)) as ui:
        await ui.press("space", "down", "space", "m", "x")
        await ui.sees("Stop it on 2 machines", "stays off until the next start")
        await ui.press("y")
        await ui.sees("2 unhealthy")
        await ui.until(lambda: not ui.app.jobs.activities)
    states = [Player(folder / f"kiosks/lobby-{n}").status()["state"] for n in (1, 2, 3)]
    assert states == ["stopped", "stopped", "healthy"]
    async with open_app(ConsoleApp(), (160, 45)) as ui:
        await ui.sees("player stopped, build 1.4", "m then s start app", "exec   2 ok  stop player")
        await ui.press("a", "enter")  # the details act on their own target, not on the marks
        await ui.sees("l log · r restart")
        await ui.press("G")
        await ui.sees("Commands")
        await ui.press("r")
        await ui.sees("Restart it on lobby-1")
        await ui.press("y")
        await ui.sees("Could not restart player", "lobby-1: player is stopped")
        await ui.press("escape")
        await ui.sees("exec   failed  restart player")


async def test_a_target_without_any_approval_is_not_called_up_to_date():
    rollout = "rollout: {waves: [1, rest], soak: 0}"
    hosts = "{name: alpha, transport: local}, {name: beta, transport: local, vars: {text: other}}"
    Path("preflight.yml").write_text(f"inventory: {{vars: {{text: new}}, hosts: [{hosts}]}}")
    task = "file: {dest: '{{ target.name }}', content: '{{ text }}'}"
    Path("site.yml").write_text(f"tasks: [{task}]\n{rollout}")
    async with open_app(ConsoleApp(), (160, 45)) as ui:
        await ui.press("a", "V")
        await ui.sees("What would change")
        await ui.press("down", "space", "escape")
        await ui.sees("Machines (2)")
        await ui.press("L")
        await ui.sees("1 of 2 changes selected")
        await ui.press("A")
        await ui.press("y")
        await ui.sees("APPLY", "FINISHED", "1 not approved, 1 changed")
        for tab in "169":
            await ui.press(tab)
            assert "up to date" not in ui.text
        await ui.press("H")
        await ui.sees("1 to apply", "1 up to date")


async def test_a_running_command_is_named_in_its_row():
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        try:
            await ui.press("!", *"until rm go; do sleep .2; done", "enter", "y")
            await ui.sees("No such file")
            await ui.press("H")
            await ui.sees("1 running", "! until rm go")
        finally:
            Path("go").touch()
        await ui.until(lambda: "1 running" not in ui.text)


async def test_an_app_that_was_stopped_elsewhere_is_found_by_refresh_apps_and_wall(monkeypatch):
    fleet.install(folder := Path("demo").absolute())
    monkeypatch.chdir(folder)
    async with open_app(ConsoleApp(), (160, 45)) as ui:
        ui.app.home.choices.marked = {"lobby-1", "lobby-2", "lobby-3"}
        await ui.press("m", "h")
        await ui.sees("No health check failed")
        for number, keys in enumerate(["r", "ma", "v"], 1):
            await ui.until(lambda: not ui.app.jobs.activities)
            subprocess.run(
                [f"kiosks/lobby-{number}/bin/preflight-app", "stop", "player"], check=True
            )
            await ui.press(*keys)
            await ui.sees(f"{number} unhealthy")
            if keys == "ma":
                await ui.press("q")


async def test_a_target_is_fixed_and_retried_while_another_still_runs():
    hosts = ", ".join(f"{{name: {name}, transport: local}}" for name in ("slow", "pc1", "pc2"))
    Path("preflight.yml").write_text(f"inventory: {{hosts: [{hosts}]}}")
    script = "while [ {{ target.name }} = slow -a ! -e go ]; do sleep .2; done; test -e fixed"
    Path("site.yml").write_text(f"tasks: [{{shell: {{cmd: sh, args: [-c, '{script}']}}}}]")
    async with open_app(app := ConsoleApp(), (120, 35)) as ui:

        async def run_and_return(*keys):
            await ui.press(*keys)
            await ui.sees("FINISHED")
            assert [(row.target, row.status) for row in app.store.grid.rows] == [("pc2", "ok")]
            assert [*app.store.errors, *app.store.warnings] == []
            await ui.press("escape")
            await ui.until(lambda: sum(row.has_ended for row in app.store.grid.rows) == 2)
            await ui.until(lambda: app.marked == {"pc2"})
            assert (app.selection.query, app.selection.selected) == ("pc", "pc2")

        try:
            app.start_run(["apply", "site.yml"])
            await ui.until(lambda: sum(row.has_ended for row in app.store.grid.rows) == 2)
            await ui.press("R")
            await ui.sees("Retry pc1", "2 tasks on 2 machines", "This run continues")
            await ui.press("escape", "F", *"pc", "enter", "down", "space")
            await run_and_return("!", *"touch fixed", "enter", "y")
            await run_and_return("r", "y")
        finally:
            Path("go").touch()
        await ui.sees("FINISHED")


async def test_a_pasted_script_runs_whole_after_its_confirmation():
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.press("!", *"x=")
        ui.app.post_message(Paste("7\r\n" + "echo $x >>out\r" * 19))
        await ui.sees("This script on alpha", "x=7", "and 12 more lines", "Run it as root")
        await ui.press("y")
        await ui.sees("FINISHED")
    assert Path("out").read_text() == "7\n" * 19


async def test_an_apply_warns_that_it_drops_the_variables_of_the_last_one():
    task = "file: {dest: a, content: 'v{{ vars.version }}'}"
    Path("site.yml").write_text(f"vars: {{version: '1.4'}}\ntasks: [{task}]")
    command = [*PYTHON, "--no-ui", "apply", "site.yml", "--var=version=1.5"]
    subprocess.run(command, check=True, capture_output=True)
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.press("4", "/", *"site")
        await ui.sees("Runs (1 of 1: site)")
        await ui.press("x", "enter")
        await ui.sees("No run matches")
        await ui.press("2", "A")
        await ui.sees("Last applied with version=1.5 on alpha.")
        await ui.press("escape", "$", *"version=1.5", "enter", "A")
        await ui.sees("Variables are not saved")
        assert "Last applied with" not in ui.text


async def test_the_palette_has_the_jobs_of_the_menu():
    async with open_app(ConsoleApp()) as ui:
        await ui.press("colon", *"read a")
        await ui.sees("read a log  (l)")
        await ui.press("enter")
        await ui.sees("log on alpha")


async def test_a_path_is_asked_for_before_any_connection():
    Path("a.log").write_text("ERROR one\ninfo two\nWARN three\n")
    async with open_app(ConsoleApp()) as ui:
        await ui.press("l", "escape", "l", *"a.log")
        assert "log on alpha: a.log" in ui.text
        assert not ui.app.jobs.activities
        await ui.press("enter")
        await ui.sees("info two")
        await ui.press("&", *"ERROR|WARN", "enter")
        await ui.sees("ERROR one", "WARN three", "2 of 3 lines")


@pytest.mark.parametrize("place", [(), ("m",), ("enter",)], ids=["list", "menu", "details"])
async def test_a_job_has_one_key_in_each_place(place, monkeypatch):
    edited = []
    editor = "preflight_tui.console.actions.task_source.run_program"
    monkeypatch.setattr(editor, lambda *args: edited.append(Path(args[-1]).name))
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        for key, text in (("l", "log on alpha"), ("!", "on alpha:"), ("S", "A shell needs SSH")):
            await ui.press(*place, key)
            await ui.sees(text)
            await ui.press("escape")
        await ui.press(*place, "E")
        await ui.until(lambda: edited == ["preflight.yml"])


async def test_a_review_whose_check_failed_does_not_say_that_nothing_would_change():
    Path("site.yml").write_text("tasks: [{shell: {script: exit 3}, read_only: true}]")
    async with open_app(ConsoleApp()) as ui:
        await ui.press("a", "V")
        await ui.sees("the check is incomplete")
        assert "Nothing would change" not in ui.text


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
