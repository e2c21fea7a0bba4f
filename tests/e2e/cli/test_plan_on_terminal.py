"""On a terminal, ``plan`` shows a built-in action as the one task that its user wrote."""

import sys

import pytest

from preflight_tui.command import plan as command
from preflight_tui.command.parser import Parser
from tests.support.site import Site, sh

KIOSK = {"name": "Kiosk", "uses": "preflight/linux-kiosk", "with": {"media_folder": "films"}}


@pytest.fixture
def plan(tmp_path, monkeypatch, capsys):
    site = Site(tmp_path)
    site.write("films/a.png", "a")
    site.write("actions/own/action.yml", "tasks: [{name: Screen, uses: preflight/linux-screen}]")
    monkeypatch.chdir(tmp_path)

    def lines(task, *flags, is_terminal=True):
        site.playbook(task, become=True, health=[{"name": "Look", **sh("true")}])
        monkeypatch.setattr(sys.stdout, "isatty", lambda: is_terminal)
        command.add_arguments(parser := Parser("plan", ""))
        assert command.run(parser.parse_args(["site.yml", *flags])) == 0
        return [" ".join(line.split()) for line in capsys.readouterr().out.splitlines()]

    return lines


def test_kiosk_is_one_task_with_its_inputs(plan):
    assert plan(KIOSK, "--skip-tags", "packages")[:4] == [
        "here (local)",
        "1 preflight/linux-kiosk Kiosk (partly skipped by tags)",
        "media_folder: films",
        "health:",
    ]


def test_users_own_action_stays_open(plan):
    assert plan({"name": "Own", "uses": "own"})[1:3] == [
        "own Own",
        "1 preflight/linux-screen Screen",
    ]


def test_verbose_and_a_pipe_show_all_steps(plan):
    lines = plan(KIOSK, "-v")
    assert any("Copy media_folder" in line for line in lines)
    assert lines == plan(KIOSK, is_terminal=False)


@pytest.mark.parametrize(
    ("action", "inputs"),
    [
        ("linux-kiosk", {"url": "https://hidden:hidden/ hidden@shown.test"}),
        ("linux-kiosk", {"url": "hidden:hidden@shown.test/?key=hidden"}),
        ("linux-kiosk", {"next_urls": ["http://hidden@shown.test", "hidden:hidden@b.test"]}),
        ("linux-app", {"name": "shown", "args": ["--token", "hidden"]}),
        ("linux-app", {"name": "shown", "environment": {"API_KEY": "hidden"}}),
        ("autologin", {"username": "shown", "password": "hidden"}),
        ("git-sync", {"repo": "shown", "dest": "C:/a", "ssh_private_key": "hidden"}),
    ],
)
def test_no_login_is_shown(plan, action, inputs):
    text = "\n".join(plan({"uses": f"preflight/{action}", "with": inputs}))
    assert ("shown" in text, "hidden" in text) == (True, False), text
