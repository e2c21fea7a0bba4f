"""The report that ends a run, and the live lines before it, on real terminals and in a pipe."""

import os
import re
import shlex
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


def suggested(outcome):
    (command,) = re.findall(r"^Next[^:]*: preflight (.*)", outcome.out, re.M)
    return shlex.split(command)


@pytest.mark.parametrize("command", ["check", "apply", "health"])
def test_a_log_counts_the_machines_once_in_its_last_line(site, command):
    (site / "site.yml").write_text(SITE + "health: [{shell: {cmd: 'true'}}]\n")
    *before, last = preflight(site, command, "site.yml").out.splitlines()
    assert re.search(r" FAILED in .* s: targets 8 ok, 1 unreachable; .*exit \d$", last)
    assert "! Offline: basement" in before
    assert not re.search(r"\d offline|Health checks pass", "\n".join(before))


def test_a_refused_retry_names_the_edited_task_and_blames_no_other(site):
    (site / "shop.full").touch()
    preflight(site, "apply", "site.yml", "-t", "shop")
    (site / "site.yml").write_text(SITE.replace("loop=1", "loop=0"))
    report = preflight(site, "retry").out
    assert '! The retry cannot run on shop\n    a retry leaves out "Settings"' in report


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


def test_a_half_failed_loop_has_its_changes_in_text_and_markdown(site):
    script = "seq {{ item }}; test {{ item }} != {{ bad }}"
    task = {"name": "Mark", "for_each": [2, 3, 9], "shell": {"script": script}}
    (site / "loop.yml").write_text(f"tasks: [{task}]")
    outcome = preflight(site, "apply", "loop.yml", "-t", "cafe", "-e", "bad=3", "-e", "pin=4711")
    _, changes, failure, _ = outcome.out.split("\n\n")
    assert changes == "~ Mark  on cafe\n    for 2, 9; the first ran seq 2; test 2 != 3"
    assert failure.startswith("! Mark failed on cafe\n    3: ")
    assert "| 2\n" in failure
    assert "9" not in failure
    assert suggested(outcome)[2:] == ["-e", "bad=3"]
    comment = stable(preflight(site, "replay", "--output", "markdown").out)
    assert comment.startswith(
        "## loop\n\n1 change made in TIME: 1 machine failed.\n\n**failed** on"
    )


def test_a_cancel_that_also_ends_the_reader_points_to_the_report(site):
    (site / "cafe.slow").touch()
    with RunningCommand(site, ["apply", "site.yml", "-t", "cafe", "--run-id", "one"]) as command:
        command.until("Settings changed")
        command.close_stdout()
        command.send(signal.SIGINT)
        assert command.stderr() == "cancelled; for the report: preflight replay one\n"


def test_a_machine_that_missed_the_review_needs_another(site):
    (site / "site.yml").write_text(SITE + 'health: [{shell: {cmd: "true"}}]')
    check = ["check", "site.yml", "-t", "cafe,basement", "--save", "seen.json"]
    assert suggested(preflight(site, *suggested(preflight(site, *check)))) == check
    write_inventory(site, ["cafe", "basement"])
    assert "unreachable during the review" in preflight(site, "retry").out


def test_the_lines_of_a_script_are_not_joined(site):
    (site / "two.yml").write_text('tasks: [{shell: {script: "cd /\\ntrue"}}]')
    assert "would run:\n      cd /\n      true\n" in preflight(site, "check", "two.yml").out
    for flags in (["-v"], ["--save", "seen.json"]):
        report = preflight(site, "check", "two.yml", "-t", "cafe", *flags).out.split("\n\n")[1]
        assert "      cd /\n      true" in report
        assert "cd / true" not in report
    assert "ran a script of 2 lines" in preflight(site, "apply", "two.yml", "-t", "cafe").out


def test_a_built_in_script_appears_once_and_readable(site):
    inputs = {"repo": "/none", "ref": "a" * 40, "dest": f"{site}/{{{{ target.name }}}}"}
    (site / "git.yml").write_text(f"tasks: [{{uses: preflight/linux-git-sync, with: {inputs}}}]")
    text = preflight(site, "check", "git.yml", "-t", "cafe,shop", "-v").out
    for out in (text, preflight(site, "replay", "-v", "--output", "markdown").out):
        assert out.count("resolve_ref() {") == 1
        assert '  fail() { echo "$1" >&2; exit 2; }\n' in out
        assert '  echo "$SYNC_DEST: is at commit $wanted$note"\n' in out
        assert len(re.findall(r'<script \w+>,"sh","(check|apply)"]', out)) == 4


def test_a_removed_link_takes_nothing_with_it(site):
    (site / "old" / "films").mkdir(parents=True)
    (site / "now").symlink_to("old")
    (site / "tidy.yml").write_text(f"tasks: [{{directory: {{path: {site}/now/, ensure: absent}}}}]")
    assert "deletes with it" not in preflight(site, "check", "tidy.yml", "-t", "cafe").out
    assert "/now  removed: a link\n" in preflight(site, "apply", "tidy.yml", "-t", "cafe").out


def test_an_apply_says_that_a_folder_went_with_its_contents(site):
    (site / "old" / "films").mkdir(parents=True)
    (site / "tidy.yml").write_text(f"tasks: [{{directory: {{path: {site}/old, ensure: absent}}}}]")
    out = preflight(site, "apply", "tidy.yml", "-t", "cafe").out
    assert "/old  removed: a directory, with everything in it\n" in out


def test_a_pipe_has_the_log_then_the_report_then_the_last_line(site):
    log, report = preflight(site, "check", "site.yml").out.split("\n\n", 1)
    assert log.count("] Welcome text would change") == 8
    assert report.count("+Welcome to") == 1
    assert re.search(r" FAILED in .*targets 8 ok, 1 unreachable; .*exit 1\n$", report)
    _, report = preflight(site, "check", "site.yml", "-v").out.split("\n\n", 1)
    assert report.count("+Welcome to") == 8


def test_next_command_repeats_the_selection_and_no_secret(site):
    chosen = ["site.yml", "-t", "cafe,sh*", "--tags", "text", "-e", "greeting=It's $HOME"]
    secrets = ["-e", "db_pass=hunter2", "-e", "feed=https://me:hunter3@example.org"]
    secrets += ["-e", "copy=hunter44", "--secret-var", "code=hunter44"]
    outcome = preflight(site, "check", *chosen, *secrets)
    assert "hunter" not in outcome.out
    asked = [
        word for name in ("db_pass", "feed", "copy", "code") for word in ("--secret-var", name)
    ]
    assert suggested(outcome) == ["apply", *chosen, *asked]

    apply = suggested(preflight(site, "check", *chosen, "--save", "my review.json"))
    assert apply == ["apply", "--reviewed", "my review.json"]
    (site / "site.yml").write_text(SITE.replace(" to ", " at "))
    assert suggested(preflight(site, *apply)) == ["check", *chosen, "--save", "my review.json"]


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
