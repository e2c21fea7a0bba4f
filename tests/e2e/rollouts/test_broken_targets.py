"""Rollouts at a venue with broken screens, with and without the record of earlier runs."""

import json
import shutil
import sys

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


@pytest.mark.full_except(tasks=())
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


@pytest.mark.full_for("2")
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
