"""The expensive tests of ``../test_broken_targets.py``."""

import json
import socket
from contextlib import contextmanager

import pytest

from tests.e2e.rollouts.test_broken_targets import HEALTH, ROLLOUT, SHOW, Kiosks
from tests.e2e.rollouts.test_broken_targets import installed as installed
from tests.e2e.rollouts.test_broken_targets import site as site
from tests.support.site import sh


def test_failed_content_takes_no_second_screen_after_a_rename(site):
    site.configure(style="bad")
    site.apply(code=1)
    site.edit("preflight.yml", '"name": "a"', '"name": "cafe"')
    assert "use apply" in site.run("retry", code=2)
    assert "'Show' may have broken cafe, and no healthy target has it" in site.apply(code=1)
    assert site.showing("bad") == "a"


@pytest.mark.parametrize(("waves", "first"), [("1", "b"), ("a,rest", "a")])
def test_a_target_that_was_broken_before_a_typo_does_not_block_the_fix(site, waves, first):
    site.write("a.dead", "")
    site.apply("-e", "page=typo", "--waves", waves, code=1)
    site.run("retry", code=1)
    assert site.showing("typo") == first
    assert "halted" not in site.run("retry", "-e", "page=new", code=1)
    assert site.showing("new") == "abc"


def test_a_target_that_broke_after_its_change_has_to_be_left_out_only_once(site):
    site.apply("-e", "style=bad", code=1)
    site.write("a.dead", "")
    assert "-t '!a'" in site.apply("-e", "style=new", code=1)
    site.apply("-e", "style=new", "-t", "!a")
    assert "halted" not in site.apply("-e", "style=newer", code=1)
    assert site.showing("newer") == "abc"


def test_an_edit_elsewhere_in_a_bad_folder_takes_no_second_screen_in_a_fresh_checkout(site):
    sync = {"sync": {"src": "web", "dest": str(site.folder / "{{ screen }}.web")}}
    site.playbook(sync, health=[sh("! grep -rqs bad {{ screen }}.web")], rollout=ROLLOUT)
    (site.folder / "web").mkdir()
    for name, text in [("index", "bad"), ("style", "new")]:
        site.write(f"web/{name}", text)
        assert "Halted." in site.apply(code=1)
        site.forget()
    assert [path.name for path in site.folder.glob("?.web")] == ["a.web"]
    site.write("web/index", "fixed")
    site.apply()


def test_a_retry_that_catches_up_warns_only_of_an_edit(site):
    guard = {**sh("test {{ screen }} != c"), "read_only": True}
    site.playbook(guard, SHOW, health=HEALTH, vars={"style": "new"}, rollout=ROLLOUT)
    site.apply(code=1)
    assert "before your edit" not in site.run("retry", code=1)
    assert "before your edit on a, b," in site.run("retry", "-e", "style=newer", code=1)


def test_a_broken_target_that_was_left_out_is_left_out_to_go_back(site):
    site.write("a.dead", "")
    site.apply("-e", "style=wrong", "-t", "!a")
    assert "-t '!a'" in site.apply(code=1)
    site.apply("-t", "!a")
    assert site.showing("old") == "abc"


def test_other_tags_neither_halt_at_a_broken_target_nor_forget_it(site):
    film = {"tags": "films", "when": "screen == 'c'", "file": {"dest": "film", "content": "new"}}
    site.configure(film, style="bad")
    site.apply(code=1)
    assert "halted" not in site.apply("--tags", "films", code=1)
    assert site.read("film") == "new"
    site.apply("-e", "style=bad2", code=1)
    assert site.showing("bad") == "a"


def test_a_fresh_checkout_runs_a_restart_that_failed(site):
    for name, script, code in [("Typo", "false", 1), ("Restart", "printf {{ screen }} >>log", 0)]:
        site.configure({"name": name, **sh(script), "on_change": ["Show"]}, style="new")
        site.forget()
        output = site.apply("--processes", "2", code=code)
        assert ("Next, after a fix: preflight apply site.yml" in output) == bool(code)
    assert site.read("log") == "abc"


def test_a_restart_that_is_due_everywhere_takes_no_second_screen_in_fresh_checkouts(site):
    restart = {**sh("cp {{ screen }} {{ screen }}.live"), "on_change": ["Show"], "tags": "restart"}
    health = [sh("! grep -qs bad {{ screen }}.live")]
    site.playbook(SHOW, restart, health=health, vars={"style": "bad"}, rollout=ROLLOUT)
    site.apply("--skip-tags", "restart")
    for _ in range(2):
        site.forget()
        site.apply(code=1)
    assert [path.name for path in site.folder.glob("*.live")] == ["a.live"]
    site.forget()
    site.apply("-e", "style=new")


def test_a_fresh_checkout_begins_with_the_broken_target_until_it_is_left_out(site):
    def job(style, *flags, code=1):
        site.forget()
        return site.apply("-e", f"style={style}", *flags, code=code)

    job("bad")
    job("bad2", "--processes", "2")
    assert site.showing("bad") == "a"
    site.write("a.dead", "")
    job("new", "-t", "!a", code=0)
    assert "Done, but 1 is unhealthy." in job("newer")


def test_a_halt_that_another_controller_has_settled_is_forgotten(site):
    site.edit("preflight.yml", '{"inv', '{"warnings": {"checkout_outdated": "warn"}, "inv')
    site.apply("-e", "style=bad", "--run-id", "halted", code=1)
    site.apply_elsewhere("-e", "style=new", "--run-id", "ci")
    site.write("a.dead", "")
    output = site.run("retry", "halted", "-e", "style=newer", code=1)
    assert "Done, but 1 is unhealthy." in output
    assert "a, b, c: run ci of another checkout has changed" in output


@contextmanager
def switched_off(site, name):
    on = f'"{name}", "transport": "local"'
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        port = closed.getsockname()[1]
        off = f'"{name}", "transport": "ssh", "address": "127.0.0.1", "port": {port}'
        site.edit("preflight.yml", on, off)
        yield
        site.edit("preflight.yml", off, on)


def test_a_broken_target_that_is_switched_off_makes_the_fix_wait_until_it_is_excluded(site):
    site.apply("-e", "style=bad", code=1)
    with switched_off(site, "a"):
        site.run("retry", code=1)
        assert "-t '!a'" in site.apply("-e", "style=bad", code=1)
        assert site.showing("bad") == "a"
        site.apply("-e", "style=new", code=1)
        assert site.showing("new") == ""
        site.apply("-e", "style=new", "-t", "!a")
    assert site.showing("new") == "bc"


def test_a_broken_target_that_is_switched_off_holds_its_change_in_other_checkouts(site):
    screen = f"{site.folder}/{{{{ screen }}}}"

    def checkout(name, page):
        job = Kiosks(site.folder / name)
        job.configure()
        (job.folder / "home").symlink_to(site.folder / "home")  # with the targets' notes
        copy = {"file": {"src": "{{ page }}", "dest": "{{ dest }}"}}
        action = {"name": "show", "inputs": {"page": {"type": "path"}, "dest": {}}, "tasks": [copy]}
        job.write("actions/show/action.yml", json.dumps(action))
        show = {"uses": "show", "with": {"page": "page", "dest": screen}}
        job.playbook(show, health=[sh(f"! grep -q bad {screen}")], rollout=ROLLOUT)
        job.write("page", page)
        return job

    checkout("first", "bad").apply("--processes", "2", code=1)
    with switched_off(job := checkout("again", "bad"), "a"):
        assert "-t '!a'" in job.apply("--processes", "2", code=1)
    assert site.showing("bad") == "a"
    with switched_off(job := checkout("fixed", "new"), "a"):
        job.apply("-t", "!a")
    assert site.showing("new") == "bc"


@pytest.mark.parametrize(("later", "code"), [("v3", 3), ("v2", 0)])
def test_a_retry_does_not_undo_a_later_apply_of_another_checkout(site, later, code):
    clear = {"file": {"dest": "{{ screen }}.cache", "ensure": "absent"}}
    site.configure(clear, sh("touch {{ screen }}.cache"), style="v2")
    site.edit("preflight.yml", '{"inv', '{"warnings": {"checkout_outdated": "warn"}, "inv')
    site.write("c.cache", "")
    with switched_off(site, "c"):
        site.apply(code=1)
    site.apply_elsewhere("-e", f"style={later}", "--run-id", "ci")
    output = site.run("retry", code=code)
    for text in ("would undo what run ci has set", "Next, after updating this checkout"):
        assert (text in output) == bool(code)
    assert site.showing(later) == "abc"


@pytest.mark.parametrize("is_fresh", [False, True])
def test_a_corrected_restart_runs_again_only_after_a_halt(site, is_fresh):
    def configure(script):
        site.configure({"name": "Restart", **sh(script), "on_change": ["Show"]}, style="new")

    configure("touch {{ screen }}.dead")
    site.apply(code=1)
    configure("rm -f {{ screen }}.dead; printf {{ screen }} >>log")
    if is_fresh:
        site.apply_elsewhere()
    else:
        site.run("retry")
    configure("printf again >>log")
    site.apply()
    assert site.read("log") == "abc"


def test_a_retry_brings_the_fix_to_a_broken_target_whose_last_task_failed(site):
    site.configure({**sh("! grep -q bad {{ screen }}"), "read_only": True}, style="bad")
    site.apply("--run-id", "bad", code=1)
    report = site.run("replay", "bad", "--output", "markdown", code=1)
    assert "the rollout halted" in report
    assert "on a: Unhealthy" in report
    assert "wave 1 starts: a" in site.run("retry", "-e", "style=new")
    assert site.showing("new") == "abc"


def test_a_halted_review_advises_a_new_review_which_begins_with_the_broken_target(site):
    site.configure(style="bad")
    site.run("check", "site.yml", "--save", "r.json")
    output = site.run("apply", "--reviewed", "r.json", code=1)
    assert "add -t '!a' to a new check --save" in output
    assert "Next, after a fix: preflight check site.yml --save r.json" in output
    site.configure(style="bad2")
    site.run("retry", code=3)
    site.run("check", "site.yml", "--save", "r.json")
    site.run("apply", "--reviewed", "r.json", code=1)
    assert site.showing("bad") == "a"


def test_the_console_repeats_the_whole_apply_of_a_halted_retry(site):
    site.configure(style="new", b="bad")
    site.apply("-t", "a,b", code=1)
    site.run("retry", "--run-id", "halted", code=1)
    site.configure(style="fixed")
    site.run("apply", "--for-run", ".preflight/runs/halted")
    assert site.showing("fixed") == "ab"


def test_a_check_does_not_warn_of_a_halt_that_a_colleague_has_closed(site):
    site.playbook(SHOW, health=HEALTH, vars={"style": "bad"})
    site.apply("--waves", "1,rest", "--soak", "0", code=1)
    site.edit(
        "preflight.yml", '{"inventory"', '{"warnings": {"rollout_stopped": "error"}, "inventory"'
    )
    assert "rollout stopped at a" in site.run("check", "site.yml", code=1)
    site.apply_elsewhere("-e", "style=new", "--waves", "1,rest", "--soak", "0")
    assert "stopped at" not in site.run("check", "site.yml", "-e", "style=new")


def test_a_halt_is_open_in_every_check_until_a_fix_has_passed(site):
    site.configure(style="bad")
    site.apply("--run-id", "bad", code=1)
    report = site.run("replay", "bad", "--output", "markdown", code=1)
    assert "**The rollout halted** in wave 1" in report
    assert "Next, after a fix: repeat the apply;" in report
    assert "! Still unhealthy since an earlier rollout: a\n    Fix or revert" in site.apply(code=1)
    for flags in [(), ("--processes", "2")]:
        report = site.run("check", "site.yml", "--output", "markdown", *flags)
        assert "**A halt is open: an earlier rollout stopped at** a\n" in report
        assert "2 machines would change, 1 with an open halt" in report
        site.forget()
    site.apply("-e", "style=bad2", code=1)
    site.apply_elsewhere("-e", "style=new")
    assert "halt" not in site.run("check", "site.yml")
