"""On a terminal, ``plan`` shows a built-in action as the one task that its user wrote."""

import sys

import pytest

from preflight_tui.command import plan as command
from preflight_tui.command.parser import Parser
from tests.support.site import Site, sh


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


def test_users_own_action_stays_open(plan):
    assert plan({"name": "Own", "uses": "own"})[1:3] == [
        "own Own",
        "1 preflight/linux-screen Screen",
    ]
