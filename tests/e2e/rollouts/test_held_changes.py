"""Plain applies after a rollout has broken the first of three screens."""

import json
import shutil

import pytest

from tests.support.site import Site, sh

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
def test_a_machine_with_a_held_change_stays_untouched(site, flags):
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


@pytest.mark.tier("full", "good")
@pytest.mark.parametrize("setting", ["good", "fixed"])
def test_a_revert_or_a_fix_is_only_warned_of(site, setting):
    site.run("check", "site.yml", "-e", f"setting={setting}")
    events = site.events("apply", "-e", f"setting={setting}", "--processes", "2")
    warned = {event["target"] for event in events if event.get("code") == "rollout_stopped"}
    assert warned == set("a" if setting == "good" else "abc")
    assert site.having(setting) == "abc"


@pytest.mark.tier("full", flags=("-t", "b", "--waves", "1,rest", "--soak", "1ms"))
@pytest.mark.tier("full", flags=("--waves", "rest", "--soak", "0"))
@pytest.mark.parametrize(
    "flags",
    [
        ("-t", "b"),
        ("-t", "b", *WAVES),
        ("-t", "!a", *WAVES),
        ("--waves", "rest", "--soak", "0"),
        ("--ignore-warning", "rollout_stopped"),
    ],
)
def test_ways_to_go_on_with_a_held_change(site, flags):
    (site.folder / "record").rename(site.folder / ".preflight")
    site.write("mended", "")
    site.apply(*flags)
    assert site.read("b") == "bad"


def test_a_rollout_that_merely_does_not_select_the_broken_machine_halts(site):
    assert "a, which is not selected" in site.apply("-t", "b,c", *WAVES, code=1)
    assert site.having("bad") == "a"


def test_a_refused_apply_ends_nothing(site):
    site.apply(code=1)
    notices = site.notices(code=1)
    assert [notices[name][0]["kind"] for name in "abc"] == ["broken", "held", "held"]
    for (notice,) in notices.values():
        assert (notice["broke"], [*notice["tasks"].values()]) == ("a", ["Setting"])
        assert (notice["applied"]["run_id"], notice["flags"]) == ("halted", [*WAVES])


def test_the_hold_outlasts_the_broken_machines_place_in_the_inventory(site):
    site.inventory("bc")
    site.apply(code=1)
    assert site.having("bad") == "a"
    site.apply("-e", "setting=fixed")


def test_a_value_for_one_machine_releases_no_other_that_shares_the_bad_one(site):
    content = "{{ own | default('bad2') }}"
    site.playbook({"file": {"dest": "{{ target.name }}", "content": content}}, health=HEALTH)
    site.apply(*WAVES, code=1)
    for name in "ab":
        site.edit("preflight.yml", f'"at": "{name}"', f'"at": "{name}", "own": "fixed"')
    site.apply(code=1)
    assert (site.having("fixed"), site.having("good")) == ("ab", "c")


def test_a_fix_of_the_broken_machines_own_value_releases_the_others(site):
    site.edit("preflight.yml", '"at": "a"', '"at": "elsewhere"')
    site.write("mended", "")
    site.apply()
    assert site.having("bad") == "abc"


@pytest.mark.parametrize("dest", ["{{ at }}", "{{ target.name }}"])
def test_a_change_is_held_although_the_first_wave_has_passed(site, dest):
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
    site.apply("-e", "setting=fixed")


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


def test_a_revert_of_the_first_halt_releases_the_page_of_a_second(site):
    site.apply("-e", "page=new", *WAVES, code=1)
    assert len(site.notices("-e", "page=new", code=1)["b"]) == 2
    site.apply("-e", "page=new", "-e", "setting=good")
    assert site.having("new", ".page") == "abc"


@pytest.mark.tier("full")
def test_the_other_suspects_stay_when_one_has_run(site):
    both = "-e", "page=new", "-e", "setting=bad2"
    site.apply(*both, *WAVES, code=1)
    site.apply(*both, *WAVES, "--tags", "page", "-t", "!a")
    site.apply(*both, code=1)
    assert (site.having("new", ".page"), site.having("bad2")) == ("abc", "a")


def test_a_held_change_that_the_check_cannot_foresee_is_not_made(site):
    probe = {**sh("cat {{ at }}.page"), "read_only": True, "register": "shown"}
    setting = {**SETTING, "when": "at == 'a' or shown.stdout == 'new'"}
    site.playbook(PAGE, probe, setting, health=HEALTH, vars={"page": "old", "setting": "bad2"})
    site.write("b.page", "outdated")
    site.apply(*WAVES, code=1)
    site.apply("-e", "page=new", "-t", "!c", code=1)
    assert (site.read("b.page"), site.read("b")) == ("new", "good")


@pytest.mark.tier("full")
def test_a_rollout_releases_a_suspect_that_turns_out_to_have_nothing_to_do(tmp_path):
    site = Screens(tmp_path)
    probe = {**sh("printf {{ at }}"), "register": "who"}
    site.halt(probe, {**SETTING, "when": "who.stdout == 'a'"})
    site.write("mended", "")
    site.apply(*WAVES)
    assert "rollout_stopped" not in site.apply()


@pytest.mark.tier("full")
@pytest.mark.parametrize("edit", ["rekey", "thumbnails"])
def test_documented_limits_count_as_edits(tmp_path, edit):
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
    assert site.having("bad setting") == "abc"
