"""A rollout tells a target that was broken anyway from one that a change has broken."""

import json
import shutil

import pytest

from tests.support.site import Site, sh

pytestmark = pytest.mark.slow

SHOW = {"name": "Show", "file": {"dest": "{{ screen }}", "content": "{{ page }} {{ style }}"}}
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
        self.playbook(SHOW, *more_tasks, health=HEALTH, vars={"style": style}, rollout={"waves": 1})

    def showing(self, text):
        return "".join(name for name in "abc" if text in self.read(name))

    def forget(self):
        shutil.rmtree(self.folder / ".preflight")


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


def test_failed_content_takes_no_second_screen_after_a_rename(site):
    site.configure(style="bad")
    site.apply(code=1)
    site.edit("preflight.yml", '"name": "a"', '"name": "cafe"')
    assert "use apply" in site.run("retry", code=2)
    assert "it already has 'Show', and no healthy target does" in site.apply(code=1)
    assert site.showing("bad") == "a"


@pytest.mark.parametrize("changed", ["c", "bc"])
def test_a_broken_target_that_is_up_to_date_stops_no_other_content(site, changed):
    site.write("a.dead", "")
    site.configure(**dict.fromkeys(changed, "new"))
    assert "halted" not in site.apply(code=1)
    assert site.showing("new") == changed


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


def test_untouched_targets_are_not_called_unhealthy_for_a_halted_typo(site):
    site.configure(a="typo", b="typo", c="typo")
    look, _, waves = site.apply(code=1).partition("wave 1 starts")
    assert "UNHEALTHY" not in look
    assert "an old fault, or a new value" in look
    assert "they may have a mistake" in waves
    assert "-t '!a'" not in waves
    assert "a rollout has not given to this target" in site.run("watch", code=1)
    assert "1 unhealthy" in site.run("status")
    site.write("c.dead", "")
    lines = site.run("health", "site.yml", "--output", "json", code=1).splitlines()
    events = [json.loads(line) for line in lines if '"health_checked"' in line]
    verdicts = {event["target"]: event["verdict"] for event in events}
    assert verdicts == {"a": "unhealthy", "b": "unknown", "c": "unhealthy"}


@pytest.mark.parametrize("has_history", [True, False])
def test_a_wrong_value_of_one_target_is_no_old_fault(site, has_history):
    if not has_history:
        site.forget()
    site.configure(style="new", b="typo")
    output = site.apply(code=1)
    assert "halted  in wave 3: b is unhealthy" in output
    assert "has not passed with these values" in output


def test_broken_targets_with_values_of_their_own_stop_no_good_content(site):
    site.write("a.dead", "")
    site.write("b.dead", "")
    assert site.apply("-e", "style=new", code=1).count("was already unhealthy") == 2
    assert site.showing("new") == "abc"


def test_without_a_history_a_fault_is_old_if_no_changed_task_reads_its_values(site):
    site.write("a.dead", "")
    site.write("b.dead", "")
    site.forget()
    site.playbook(sh("echo x >> ran"), SHOW, health=HEALTH, vars={"style": "old"})
    assert site.apply("--waves", "1,rest", code=1).count("was already unhealthy") == 2
    assert site.read("ran") == "x\n" * 3


def test_a_command_that_reports_no_change_may_still_bring_a_wrong_value(site):
    site.configure(b="typo")
    site.playbook({**sh("echo {{ page }} > {{ screen }}"), "changed_when": False}, health=HEALTH)
    assert "halted  in wave 3" in site.apply("--waves", "1", code=1)


def test_an_unrelated_edit_takes_no_second_screen_in_a_fresh_checkout(site):
    site.configure({"file": {"dest": "{{ screen }}.volume", "content": "5"}}, style="bad")
    site.write("b", "home bad")
    site.forget()
    assert "b: no earlier apply is recorded" in site.apply(code=1)
    assert site.showing("bad") == "b"


def test_a_fresh_checkout_warns_that_a_restart_may_be_due(site):
    site.configure({**sh("true"), "on_change": ["Show"]})
    assert "no earlier apply" not in site.apply()
    site.forget()
    assert "cannot tell whether an on_change task failed" in site.apply()


def test_an_old_fault_in_an_edited_check_stops_no_later_rollout(site):
    site.write("a.dead", "")
    site.edit("site.yml", "! -e", "! -f")
    site.apply("-e", "style=new", code=1)
    assert site.showing("new") == "abc"
    assert "halted" not in site.apply("-e", "style=newer", code=1)
    assert site.showing("newer") == "abc"


def test_a_broken_target_that_was_left_out_does_not_block_going_back(site):
    site.write("a.dead", "")
    site.apply("-e", "style=wrong", "-t", "!a")
    assert "halted" not in site.apply(code=1)
    assert site.showing("old") == "abc"


def test_the_closing_lines_name_a_target_with_an_old_fault(site):
    site.write("a.dead", "")
    *_, failure, summary = site.apply("-e", "style=new", code=1).split("\n\n")
    assert failure.startswith("! Unhealthy: a\n    Browser: ")
    assert "2 ok, 1 failed" in summary


SHOWS_STYLE = {
    "name": "Up",
    **sh("test ! -e {{ screen }}.dead && grep -q {{ style }} {{ screen }}"),
}


@pytest.mark.parametrize("checked_with", ["site.yml", "other.yml"])
def test_a_target_last_found_unhealthy_goes_last_if_the_look_cannot_tell(site, checked_with):
    for name in ("site.yml", "other.yml"):
        play = {"tasks": [SHOW], "health": [SHOWS_STYLE], "vars": {"style": "old"}}
        site.write(name, json.dumps(play))
    site.apply()
    site.write("a.dead", "")
    site.run("health", checked_with, code=1)
    for style in ("new", "newer"):
        output = site.apply("-e", f"style={style}", "--waves", "1", code=1)
        assert "wave 1 starts: b" in output
        assert "they may have a mistake" not in output
        assert site.showing(style) == "abc"


def test_a_halt_at_a_target_last_found_unhealthy_advises_leaving_it_out(site):
    site.playbook(SHOW, health=[SHOWS_STYLE], vars={"style": "old"})
    site.write("a.dead", "")
    site.run("health", "site.yml", code=1)
    output = site.apply("-e", "style=new", "--waves", "a,rest", code=1)
    assert site.showing("new") == "a"
    assert "they may have a mistake" not in output
    assert "-t '!a'" in output
