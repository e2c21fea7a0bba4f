"""Applies after a rollout has broken the first of three screens."""

import json
import shutil

import pytest

from preflight.records import run_folders
from tests.support.site import Site, sh

pytestmark = pytest.mark.xdist_group("open-halts")  # halt once

WAVES = "--waves", "1,rest", "--soak", "1ms"
PAGE = {"name": "Page", "tags": "page", "file": {"dest": "{{ at }}.page", "content": "{{ page }}"}}
SETTING = {"name": "Setting", "file": {"dest": "{{ at }}", "content": "{{ setting }}"}}
HEALTH = [sh("test -e mended || ! grep -qs bad {{ at }}")]


class Screens(Site):
    def inventory(self, names="abc", *, is_strict=True):
        hosts = [{"name": name, "transport": "local", "vars": {"at": name}} for name in names]
        warnings = {} if is_strict else {"rollout_stopped": "warn"}
        self.write(
            "preflight.yml", json.dumps({"inventory": {"hosts": hosts}, "warnings": warnings})
        )

    def halt(self, *tasks):
        self.inventory()
        self.playbook(*tasks, health=HEALTH, vars={"page": "old", "setting": "bad"})
        for name in "abc":
            self.write(name, "good")
            self.write(f"{name}.page", "old")
        self.apply(*WAVES, "--run-id", "halted", code=1)
        (self.folder / ".preflight").rename(self.folder / "record")

    def having(self, text, suffix=""):
        return "".join(name for name in "abcd" if self.read(name + suffix) == text)

    def events(self, command, *flags, code=0):
        output = self.run(command, "site.yml", "--output", "json", *flags, code=code)
        return [json.loads(line) for line in output.splitlines() if line.startswith("{")]

    def notices(self, *flags, code=0):
        ends = (
            e for e in self.events("check", *flags, code=code) if e["type"] == "target_finished"
        )
        return {event["target"]: event["halts"] for event in ends if event.get("halts")}


def test_a_halt_closes_although_its_task_has_nothing_to_do_elsewhere(tmp_path):
    site = Screens(tmp_path)
    probe = {**sh("printf {{ at }}"), "register": "who"}
    site.halt(probe, {**SETTING, "when": "who.stdout == 'a'"})
    site.write("mended", "")
    site.apply(*WAVES)
    assert "rollout_stopped" not in site.apply()


@pytest.mark.parametrize("edit", ["rekey", "thumbnails"])
def test_a_halt_outlasts_edits_that_fix_nothing(tmp_path, edit):
    site = Screens(tmp_path)
    site.inventory()
    site.write("slides/one", "1")
    site.write("value", "bad setting")
    site.run("secret", "identity", "generate", "--out", "key.txt")
    site.run("secret", "encrypt", "word", "--from-file", "value", "--identity", "key.txt")
    slides = {"sync": {"src": "slides", "dest": f"{tmp_path}/{{{{ at }}}}.slides"}}
    site.playbook(slides, {"file": {"dest": "{{ at }}", "content": "secret:word"}}, health=HEALTH)
    site.apply(*WAVES, code=1)
    site.apply(code=1)
    assert site.having("bad setting") == "a"
    if edit == "rekey":
        site.run("secret", "rekey")
    else:
        site.write("slides/Thumbs.db", "1")
    assert "rollout_stopped" in site.apply(code=1)
    assert site.having("bad setting") == "a"


@pytest.fixture(scope="module")
def halted(tmp_path_factory):
    site = Screens(tmp_path_factory.mktemp("halted") / "site")
    site.halt(PAGE, SETTING)
    shutil.copytree(site.folder, site.folder.with_name("saved"))
    return site


@pytest.fixture
def site(halted):
    shutil.rmtree(halted.folder)
    shutil.copytree(halted.folder.with_name("saved"), halted.folder)
    return halted


@pytest.mark.parametrize("flags", [(), ("-t", "!a", "--processes", "2")])
def test_a_waiting_machine_stays_untouched(site, flags):
    site.apply("-e", "page=new", *flags, code=1)
    assert site.having("good") == "bc"
    assert site.read("b.page") == site.read("c.page") == "old"


def test_without_the_error_the_warning_comes_before_the_first_change(site):
    site.inventory(is_strict=False)
    events = [e for e in site.events("apply", "-e", "page=new", code=1) if e.get("target") == "b"]
    steps = [event.get("code") or event["type"] for event in events]
    assert steps.index("rollout_stopped") < steps.index("task_started")
    assert steps.count("rollout_stopped") == 1
    assert site.having("bad") == "abc"


@pytest.mark.parametrize(("setting", "code"), [("good", 0), ("fixed", 1)])
def test_a_plain_revert_or_fix_reaches_the_broken_machine_and_leaves_the_halt_open(
    site, setting, code
):
    output = site.apply("-e", f"setting={setting}", code=code)
    assert [site.read(name) for name in "abc"] == [setting, "good", "good"]
    assert "A halt is open" in output
    assert f"preflight apply site.yml -e setting={setting} {' '.join(WAVES)}\n" in output
    site.apply("-e", f"setting={setting}", *WAVES)
    shutil.rmtree(site.folder / ".preflight")
    assert "halt is open" not in site.apply("-e", "setting=next")
    assert site.having("next") == "abc"


@pytest.mark.parametrize(
    ("flags", "stays_open"),
    [
        (("-t", "!a", *WAVES), False),
        (WAVES, False),
        (("--waves", "rest", "--soak", "0"), True),
        (("--ignore-warning", "rollout_stopped"), True),
    ],
)
def test_ways_to_go_on_after_a_false_alarm(site, flags, stays_open):
    site.write("mended", "")
    output = site.apply(*flags)
    assert site.having("bad") == "abc"
    assert ("To close the halt: preflight apply site.yml" in output) == stays_open
    shutil.rmtree(site.folder / ".preflight")
    site.apply("-e", "page=new", code=int(stays_open))
    assert site.having("new", ".page") == ("a" if stays_open else "abc")


@pytest.mark.parametrize("flags", [("-t", "b"), ("-t", "b", *WAVES), ("-t", "b,c", *WAVES)])
def test_the_others_wait_for_a_machine_that_is_merely_not_selected(site, flags):
    assert "a halt is open at a" in site.apply(*flags, code=1)
    assert site.having("bad") == "a"


def test_a_playbook_that_changes_all_machines_at_once_is_no_bypass(site):
    site.edit("site.yml", '"tasks"', '"rollout": {"max_failed": 1, "soak": 0}, "tasks"')
    output = site.apply(code=1)
    assert site.having("bad") == "a"
    assert f"preflight apply site.yml {' '.join(WAVES)}\n" in output


@pytest.mark.parametrize("flags", [(), WAVES])
def test_tags_bypass_a_halt_only_if_they_skip_the_tasks_under_their_old_names(site, flags):
    site.apply("--tags", "page", "-e", "page=new", *flags, code=1)
    assert site.having("new", ".page") == "abc"
    site.edit("site.yml", '"name": "Setting"', '"name": "Renamed", "tags": "page"')
    site.apply("--tags", "page", *flags, code=1)
    assert site.having("bad") == "a"


def test_a_blank_replacement_closes_nothing_in_a_run_that_skips_the_renamed_task(site):
    site.write("a", "blank")
    site.edit("site.yml", '"name": "Setting"', '"name": "Renamed"')
    site.apply("--tags", "page", "-e", "page=new", *WAVES)
    site.apply(code=1)
    assert site.having("bad") == "a"


def test_the_failure_limit_never_excuses_the_broken_machine(site):
    output = site.apply(*WAVES, "--max-failed", "2", code=1)
    assert "halted in wave 1: a is unhealthy" in " ".join(output.lower().split())
    assert [site.read(name) for name in "abc"] == ["bad", "good", "good"]


def test_a_record_whose_last_event_lists_many_halts_is_read(site, monkeypatch):
    monkeypatch.setattr(run_folders, "_TAIL_BYTES", 16)
    (halt,) = run_folders.read_run(site.folder / "record/runs/halted").finished.open_halts
    assert (halt.broke, [*halt.tasks.values()]) == ("a", ["Setting"])


def test_a_refused_apply_ends_nothing(site):
    site.apply(code=1)
    notices = site.notices(code=1)
    assert [notices[name][0]["kind"] for name in "abc"] == ["broken", "held", "held"]
    for (notice,) in notices.values():
        assert (notice["broke"], [*notice["tasks"].values()]) == ("a", ["Setting"])
        assert (notice["applied"]["run_id"], notice["flags"]) == ("halted", [*WAVES])


def test_a_halt_outlasts_the_machines_place_in_the_inventory_until_a_rollout_succeeds(site):
    site.inventory("bc")
    site.apply("-e", "setting=fixed", code=1)
    assert site.having("good") == "bc"
    site.apply("-e", "setting=fixed", *WAVES)
    site.apply("-e", "setting=next")


@pytest.mark.parametrize("dest", ["{{ at }}", "{{ target.name }}"])
def test_a_halt_opens_although_the_first_wave_has_passed(site, dest):
    setting = {"file": {"dest": dest, "content": "new"}}
    site.playbook(setting, health=[sh("test {{ at }} = a || ! grep -q new {{ at }}")])
    site.apply("--waves", "1", "--soak", "0", code=1)
    site.apply(code=1)
    assert site.having("new") == "ab"


def test_the_record_stands_in_for_a_machine_without_a_note(site):
    (site.folder / "record").rename(site.folder / ".preflight")
    site.inventory("abcd")
    for _ in range(2):
        site.apply(code=1)
    assert site.having("bad") == "a"


def test_the_record_closes_a_halt_for_a_machine_that_missed_its_end(site):
    site.apply("-e", "setting=fixed", "-t", "a,b", *WAVES)
    site.apply("-e", "setting=fixed")
    assert site.having("fixed") == "abc"


def test_a_halt_names_the_machines_that_could_not_note_it(site):
    assert "could not note" not in site.apply("-e", "setting=bad2", *WAVES, code=1)
    notes = site.folder / "home/.local/state/preflight-tui/notes"
    shutil.rmtree(notes)
    notes.touch()
    assert "could not record the halt on b, c" in site.apply("-e", "setting=bad3", *WAVES, code=1)


def test_a_repeated_halt_tells_a_machine_that_has_missed_the_first(site):
    site.inventory("abcd")
    site.apply(*WAVES, code=1)
    site.apply(code=1)
    assert site.having("bad") == "a"


def test_a_second_halt_keeps_the_tasks_of_the_first(site):
    site.apply("-e", "page=new", *WAVES, code=1)
    site.apply("--skip-tags", "page", code=1)
    assert site.having("bad") == "a"


def test_a_change_that_the_check_cannot_foresee_is_not_made(site):
    probe = {**sh("cat {{ at }}.page"), "read_only": True, "register": "shown"}
    setting = {**SETTING, "when": "at == 'a' or shown.stdout == 'new'"}
    site.playbook(PAGE, probe, setting, health=HEALTH, vars={"page": "old", "setting": "bad2"})
    site.write("b.page", "outdated")
    site.apply(*WAVES, code=1)
    site.apply("-e", "page=new", "-t", "!c", code=1)
    assert (site.read("b.page"), site.read("b")) == ("outdated", "good")


def test_a_timer_recovers_once_the_bad_poster_is_removed(tmp_path):
    site = Screens(tmp_path)
    site.inventory()
    slides = {"src": "slides", "dest": f"{tmp_path}/{{{{ at }}}}.slides", "delete": True}
    site.playbook({"sync": slides}, health=[sh("! grep -rqs bad {{ at }}.slides")])
    timer = *WAVES, "--allow-offline"
    site.write("slides/welcome", "good")
    site.apply(*timer)
    poster = site.write("slides/poster", "bad")
    site.apply(*timer, code=1)
    site.write("slides/news", "good")
    site.apply(*timer, code=1)
    assert (site.having("bad", ".slides/poster"), site.having("good", ".slides/news")) == ("a", "a")
    poster.unlink()
    assert "halt is open" not in site.apply(*timer)
    assert site.having("good", ".slides/news") == "abc"
