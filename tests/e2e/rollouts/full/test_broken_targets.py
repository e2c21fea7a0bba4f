"""Rollouts at a venue with broken screens, with and without the record of earlier runs."""

import json
import shutil
import socket
import sys
from contextlib import contextmanager

import pytest

from tests.support.site import Site, sh

pytestmark = pytest.mark.xdist_group("broken-targets")  # apply the first version once

SHOW = {"name": "Show", "file": {"dest": "{{ screen }}", "content": "{{ page }} {{ style }}"}}
ROLLOUT = {"waves": 1, "soak": 0}
HEALTH = [
    {"name": "Page", **sh("test {{ page }} != typo")},
    {"name": "Browser", **sh("test ! -e {{ screen }}.dead && ! grep -q bad {{ screen }}")},
]


class Kiosks(Site):
    def configure(self, *more_tasks, style="old", **pages):
        hosts = [
            {"name": n, "transport": "local", "vars": {"screen": n, "page": pages.get(n, "home")}}
            for n in "abc"
        ]
        self.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
        self.playbook(SHOW, *more_tasks, health=HEALTH, vars={"style": style}, rollout=ROLLOUT)

    def showing(self, text):
        return "".join(name for name in "abc" if text in self.read(name))

    def forget(self):
        shutil.rmtree(self.folder / ".preflight")

    def apply_elsewhere(self, *flags):
        """Apply as another controller, which has no record and leaves none here."""
        records = (self.folder / ".preflight").rename(self.folder / "records")
        self.apply(*flags)
        self.forget()
        records.rename(self.folder / ".preflight")


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    site = Kiosks(tmp_path_factory.mktemp("installed") / "site")
    site.configure()
    site.apply()
    shutil.copytree(site.folder, site.folder.with_name("saved"))
    return site


@pytest.fixture
def site(installed):
    shutil.rmtree(installed.folder)
    shutil.copytree(installed.folder.with_name("saved"), installed.folder)
    return installed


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


@pytest.mark.parametrize(("tasks", "flags"), [((), ("--processes", "2")), ([sh("true")], ())])
def test_failed_content_takes_no_second_screen_in_a_fresh_checkout(site, tasks, flags):
    site.configure(*tasks, style="bad")
    site.write("b", "home bad")
    site.forget()
    assert "-t '!b'" in site.apply("--max-failed", "2", *flags, code=1)
    site.run("retry", code=1)
    assert site.showing("bad") == "b"
    site.run("retry", "-e", "style=new")
    assert site.showing("new") == "abc"


@pytest.mark.parametrize("changed", ["c", "bc"])
def test_a_broken_target_that_is_up_to_date_stops_no_other_content(site, changed):
    site.write("a.dead", "")
    site.configure(**dict.fromkeys(changed, "new"))
    assert "halted" not in site.apply(code=1)
    assert site.showing("new") == changed


def test_broken_targets_with_values_of_their_own_stop_no_good_content(site):
    site.write("a.dead", "")
    site.write("b.dead", "")
    assert "Done, but 2 are unhealthy." in site.apply(
        "-e", "style=new", "--waves", "1,rest", code=1
    )
    assert site.showing("new") == "abc"


def test_an_unrelated_edit_takes_no_second_screen_in_a_fresh_checkout(site):
    site.configure({"file": {"dest": "{{ screen }}.volume", "content": "5"}}, style="bad")
    site.write("b", "home bad")
    site.forget()
    assert "Halted." in site.apply(code=1)
    assert site.showing("bad") == "b"


def test_a_revert_repairs_a_target_although_only_a_broken_one_has_the_old_content(site):
    site.write("b.dead", "")
    site.apply("-e", "style=bad", "-t", "a,b", code=1)
    assert "Halted." not in site.apply("-t", "a,b", code=1)
    assert site.showing("old") == "abc"


def test_the_closing_lines_name_an_unhealthy_target(site):
    site.write("a.dead", "")
    *_, failure, summary = site.apply("-e", "style=new", code=1).split("\n\n")
    assert failure.startswith("! Unhealthy: a\n    Browser: ")
    assert failure.endswith(
        "already failed at the start on a\n"
        "    This run did not cause that. Repair what the health check has found."
    )
    assert "2 ok, 1 failed" in summary


def test_a_dead_screen_without_a_cache_does_not_stop_its_removal(site):
    site.configure({"file": {"dest": "{{ screen }}.cache", "ensure": "absent"}}, style="new")
    for name in ("a.dead", "b.cache", "c.cache"):
        site.write(name, "")
    assert "Done, but 1 is unhealthy." in site.apply(code=1)
    assert site.showing("new") == "abc"


def test_a_revert_during_the_soak_halts_the_rollout(site):
    show = {"file": {"dest": f"{site.folder}/{{{{ screen }}}}", "content": "{{ style }}"}}
    laptop = Kiosks(site.folder / "laptop")
    laptop.configure()
    laptop.playbook(show, vars={"style": "old"})
    revert = f"cd laptop; {sys.executable} -m preflight_tui apply site.yml --waves 1 --run-id back"
    in_soak = f"if [ -e seen ]; then {revert} -t a; elif grep -q bad a; then touch seen; fi"
    site.playbook(show, health=[sh(in_soak)], vars={"style": "bad"})
    output = site.apply("--waves", "1", "--soak", "1ms", "--max-failed", "2", code=1)
    assert "another run (back) has changed a" in output
    assert "Next, after updating this checkout: preflight check site.yml" in output
    assert site.showing("bad") == ""


def test_a_halted_retry_offers_the_first_apply_with_its_options(site):
    flags = "-t", "!c", "-e", "style=very bad", "--timeout", "5m", "--soak", "1ms"
    site.apply(*flags, code=1)
    offer = "preflight apply site.yml -t '!c' -e 'style=very bad' --soak 1ms --timeout 300s"
    assert f"Next, after a fix: {offer}\n" in site.run("retry", code=1)
    assert f"Next, after a fix: {offer}\n" in site.run("retry", "--quiet", code=1)


def test_a_halt_is_noted_in_a_group_that_comes_late_in_the_inventory(site):
    groups = dict.fromkeys("abcdefghi", "browsers") | {"j": "players"}
    hosts = [
        {"name": n, "transport": "local", "groups": [group], "vars": {"screen": n, "page": "home"}}
        for n, group in groups.items()
    ]
    inventory = {"hosts": hosts, "groups": {"browsers": {}, "players": {}}}
    site.write("preflight.yml", json.dumps({"inventory": inventory}))
    site.apply("-e", "style=bad", code=1)
    site.forget()
    output = site.apply("-e", "style=bad", "-t", "players", code=1)
    assert "a halt is open at a" in output
    assert site.read("j") is None


def test_a_halt_with_nobody_left_does_not_advise_to_go_on(site):
    output = site.apply("-e", "style=bad", "-t", "a", code=1)
    assert "add -t" not in output
    assert "Done, but 1 is unhealthy." in output


def test_warns_before_the_first_wave_if_tags_leave_out_a_restart(site):
    site.configure({**sh("true"), "on_change": ["Show"], "tags": "restart"}, style="new")
    assert "soak may not test" in site.apply("--skip-tags", "restart").partition("wave 1")[0]


@pytest.mark.parametrize("playbooks", [("all.yml", "site.yml"), ("site.yml", "all.yml")])
def test_a_playbook_and_its_import_share_a_halt(site, playbooks):
    site.write("all.yml", "import: [site.yml]")
    for playbook in playbooks:
        site.run("apply", playbook, "-e", f"style=bad-{playbook}", code=1)
    assert site.showing("bad") == "a"


@pytest.mark.parametrize("flags", [(), ("--save", "r.json"), ("--processes", "2")])
def test_every_checkouts_check_warns_of_an_open_halt_and_offers_waves(site, flags):
    site.edit("preflight.yml", '{"inv', '{"warnings": {"rollout_stopped": "warn"}, "inv')
    site.playbook(SHOW, health=HEALTH, vars={"style": "bad"})
    site.apply("--waves", "1,rest", "--soak", "0", code=1)
    for _ in ("with the record", "without"):
        report = site.run("check", "site.yml", *flags)
        assert "A halt is open: an earlier rollout stopped at a\n" in report
        assert " --waves 1,rest --soak 0\n" in report
        site.forget()


@pytest.mark.parametrize("processes", ["1", "2"])
def test_a_finished_soak_is_not_repeated(site, processes):
    site.configure(style="new")
    site.apply("--soak", "1ms", "--processes", processes)
    assert "begins there" not in site.apply()


def test_a_healthy_target_whose_task_failed_has_no_unfinished_soak(site):
    site.configure(sh("false"), style="new")
    site.apply("--soak", "1ms", code=1)
    site.configure(style="new")
    assert "begins there" not in site.apply()


def test_the_others_wait_even_with_a_task_that_has_not_halted(site):
    site.configure(style="bad")
    site.apply(code=1)
    site.edit("preflight.yml", '{"inv', '{"warnings": {"broken_target_absent": "error"}, "inv')
    wipe = {"name": "Wipe", **sh("echo wiped >{{ screen }}")}
    site.playbook(wipe, SHOW, health=HEALTH, vars={"style": "old"}, rollout=ROLLOUT)
    assert "open at a, so the others wait" in site.apply("-t", "b,c", code=1)
    assert site.showing("wiped") == ""
