"""The report that ends a run, and the live lines before it, on real terminals and in a pipe."""

import os
import re
import signal

import pytest

from tests.support.command import RunningCommand, preflight
from tests.support.on_terminal import finish, start

KIOSKS = ["cafe", "hall-1", "hall-2", "hall-3", "lobby-1", "lobby-2", "lobby-3", "shop"]
OFFLINE = "{name: basement, address: 127.0.0.1, port: 1, username: me, password: rosebud}"
SITE = """
vars: {greeting: Welcome, home: "srv/{{ target.name }}"}
tasks:
  - {name: Folder, directory: {path: "{{ home }}"}}
  - name: Welcome text
    tags: text
    file: {dest: "{{ home }}/welcome.txt", content: "{{ greeting }} to {{ target.name }}\\n"}
  - {name: Settings, file: {dest: "{{ home }}/player.ini", content: "loop=1\\nsound=0\\n"}}
  - name: Install the player
    shell: {cmd: sh, args: [install.sh, "{{ target.name }}"], creates: "{{ home }}/player"}
  - {name: Playlist, file: {dest: "{{ home }}/day.m3u", content: "day.mp4\\n"}}
  - {name: Reload, on_change: [Settings], shell: {cmd: "true"}}
"""
INSTALL = """
seq 30
[ ! -e "$1.full" ] || { echo 'No space left on device' >&2; exit 100; }
[ ! -e "$1.slow" ] || { echo 'Unpacking the player, which takes a long time'; sleep 300; }
touch "srv/$1/player"
"""


def write_inventory(folder, names, *others):
    hosts = [*(f"{{name: {name}, transport: local}}" for name in names), *others]
    (folder / "preflight.yml").write_text(f"inventory: {{hosts: [{', '.join(hosts)}]}}")


@pytest.fixture
def site(tmp_path):
    write_inventory(tmp_path, KIOSKS, OFFLINE)
    (tmp_path / "site.yml").write_text(SITE)
    (tmp_path / "install.sh").write_text(INSTALL)
    return tmp_path


def stable(text):
    text = re.sub(r"(?<=made in )[\d.:]+( m?s)?:\s", "TIME: ", text)
    return re.sub(r"\d{8}-\d{6}-\w{4}", "RUN", text)


def test_cancel_after_a_prompt(site, snapshot):
    (site / "cafe.slow").touch()
    command = start(site, "apply", "site.yml", "-t", "cafe", "--secret-var", "code")
    command.until(": ")
    command.type("rosebud\r")
    command.until("4/6 Install the player  cafe  Unpacking the player")
    os.kill(command.pid, signal.SIGINT)
    outcome = finish(command)
    assert outcome.code == 130
    assert stable(outcome.out) == snapshot


def test_a_cancel_that_also_ends_the_reader_points_to_the_report(site):
    (site / "cafe.slow").touch()
    with RunningCommand(site, ["apply", "site.yml", "-t", "cafe", "--run-id", "one"]) as command:
        command.until("Settings changed")
        command.close_stdout()
        command.send(signal.SIGINT)
        assert command.stderr() == "cancelled; for the report: preflight replay one\n"


@pytest.mark.full_for("250-at least 200")
@pytest.mark.parametrize(("count", "line"), [(150, "150"), (250, "at least 200")])
def test_count_of_deletions_is_true_when_the_diff_is_cut(tmp_path, count, line):
    for folder in ("new", "old"):
        (tmp_path / folder).mkdir()
        for number in range(count):
            (tmp_path / folder / f"{folder}{number}").touch()
    (tmp_path / "preflight.yml").write_text("{}")
    task = f"sync: {{src: new, dest: {tmp_path}/old, delete: true}}"
    (tmp_path / "site.yml").write_text(f"tasks: [{{{task}}}]")
    assert f"  {count} deletions" in preflight(tmp_path, "check", "site.yml").out
    assert f"  {line} deletions" in preflight(tmp_path, "apply", "site.yml").out


def test_refused_retry_advises_apply(tmp_path):
    (tmp_path / "preflight.yml").write_text("{}")
    tasks = "tasks: [{name: A, file: {dest: a, content: old}}, {name: B, shell: {script: exit 1}}]"
    (tmp_path / "site.yml").write_text(tasks)
    assert preflight(tmp_path, "apply", "site.yml").code == 1
    (tmp_path / "site.yml").write_text(tasks.replace("old", "new"))
    assert "Next: preflight apply site.yml" in preflight(tmp_path, "retry").out
