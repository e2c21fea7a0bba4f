"""The expensive tests of ``../test_report.py``."""

import re
import shlex
import shutil

import pytest

from tests.e2e.cli.test_report import KIOSKS, SITE, stable, write_inventory
from tests.e2e.cli.test_report import site as site
from tests.support.command import HEADLESS, preflight
from tests.support.on_terminal import on_terminal
from tests.tui.terminal import tmux


def suggested(outcome):
    (command,) = re.findall(r"^Next[^:]*: preflight (.*)", outcome.out, re.M)
    return shlex.split(command)


def test_following_the_advice_from_a_check_to_nothing_to_do(site, snapshot):
    check = on_terminal(site, "check", "site.yml")
    assert check.out == snapshot(name="check")
    assert len(check.out.splitlines()) <= 25
    assert max(map(len, check.out.splitlines())) <= 80

    (site / "shop.full").touch()
    (site / "hall-2.full").touch()
    apply = on_terminal(site, *suggested(check))
    assert stable(apply.out) == snapshot(name="apply")
    comment = preflight(site, "replay", "--output", "markdown").out
    assert "**not run** on hall\\-2, shop: Playlist, Reload\n" in comment

    for marker in site.glob("*.full"):
        marker.unlink()
    write_inventory(site, [*KIOSKS, "basement"])
    retry = preflight(site, *suggested(apply)).out
    assert "s: targets 3 ok; " in retry.splitlines()[-1]
    assert re.findall(r"^[+~] (\w+)", retry, re.M) == re.findall(r"^[+~] (\w+)", check.out, re.M)
    write_inventory(site, KIOSKS)
    assert on_terminal(site, "apply", "site.yml").out == "Nothing to do: 8 machines up to date.\n"


def test_halted_rollout(site, snapshot):
    (site / "hall-1.full").touch()
    assert stable(on_terminal(site, "apply", "site.yml", "--waves", "1,1,rest").out) == snapshot


@pytest.mark.skipif(not shutil.which("tmux"), reason="tmux is not installed")
def test_keys_and_resizes_leave_no_debris(site):
    (site / "cafe.slow").touch()
    (site / "shop.full").touch()
    with tmux(site, (80, 50)) as terminal:
        terminal.run(f"seq 9; {shlex.quote(HEADLESS)} apply site.yml -t cafe,shop")
        terminal.sees("Unpacking the player", "failed on shop", "No space left", "1 of 2")
        terminal.resize(44, 50)
        terminal.sees("  Unpackin", "…")
        terminal.keys("Enter")
        terminal.resize(100, 50)
        terminal.sees("which takes a long time")
        terminal.keys("C-z")
        terminal.sees("Stopped")
        terminal.lacks("Applying")
        terminal.run("fg")
        terminal.sees("Applying")
        terminal.keys("C-c")
        terminal.sees("preflight retry")
        text = terminal.text_with_history
        assert not re.search(r"Applying|Cancelling|(?<!\| )Unpack|\^C|\d\d:\d\d", text), text
        assert text.count("| Unpacking") == 1
        assert text.count("No space left") == 1
        assert "\n8\n9\n" in text
        terminal.assert_restored()


def test_exec_and_debug_show_their_output(site):
    outcome = on_terminal(site, "exec", "-t", "cafe", "--", "echo", "hello")
    assert outcome.out == "cafe | hello\n\n1 machine succeeded.\n"
    assert "preflight retry" in preflight(site, "exec", "-t", "cafe", "--", "false").out
    (site / "say.yml").write_text('tasks: [{debug: {msg: "a\\e[2Jb"}}]')
    assert on_terminal(site, "check", "say.yml", "-t", "cafe").out.startswith("cafe | a\\x1b[2Jb\n")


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
