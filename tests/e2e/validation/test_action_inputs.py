"""A mistake in one machine's inputs is named, and changes no other machine."""

import re
from pathlib import Path

import pytest

from preflight.engine.preparation import prepare
from preflight.engine.validation import all_errors, all_warnings
from preflight.request import Request
from tests.support.site import Site, sh

GUIDES = Path(__file__).parents[3] / "docs/guides"
MENU = "https://example.org/menu"
MARK = sh("touch {{ target.name }}.done")


def blocks(guide):
    return re.findall(r"(?s)```\w+\n(.*?)```", (GUIDES / guide).read_text("utf-8"))


@pytest.fixture
def site(tmp_path):
    site, names = Site(tmp_path), ("screens.csv", "preflight.yml", "site.yml")
    for name, text in zip(names, blocks("page-for-each-screen.md"), strict=False):
        site.write(name, text)
    return site


def validate(site, *targets, code=0):
    """Return what the command would find, without the cost of starting it."""
    prepared = prepare(Request(playbook=site.folder / "site.yml", targets=targets))
    warnings = all_warnings(prepared)
    errors = prepared.warning_policy.refusal(all_errors(prepared), warnings).problems
    output = "\n".join([*map(str, errors), *(warning.labelled for warning in warnings)])
    assert bool(errors) == bool(code), output
    return output


def kiosk(**inputs):
    return {"uses": "preflight/linux-kiosk", "with": inputs}


def test_hours_from_a_door_sign_are_refused(site):
    site.edit("screens.csv", "9am-5pm", "9:00-5:00")
    expected = "on cafe, 'Mon-Fri 9:00-5:00' .* hours in screens.csv like 09:00-17:00 or 9am-5pm"
    assert re.search(expected, validate(site, code=2))
    site.edit("screens.csv", "9:00-5:00", "9:00-05:00")
    assert validate(site) == ""


@pytest.mark.parametrize("days", ["mon-fri", "2027-05-15"])
def test_period_without_days_after_days_is_never_an_error(site, days):
    hours = ["7am-8am", f"{days} 9am-12pm", "1pm-5pm", "daily 6pm-7pm", "24/7"]
    site.playbook(kiosk(url=MENU, screen_hours=hours))
    assert ", '13:00-17:00' names no days, so it applies to every day" in validate(site)


@pytest.mark.parametrize(
    ("inputs", "code"),
    [
        ({"url": None}, 2),
        ({"site_folder": "", "media_folder": "{{ films | default(none) }}"}, 2),
        ({"url": MENU, "media_folder": ""}, 0),
        ({"url": "", "state": "absent"}, 0),
    ],
)
def test_empty_content(site, inputs, code):
    site.playbook(kiosk(**inputs))
    assert ("kiosk_content_empty" in validate(site, code=code)) == bool(code)


@pytest.mark.full_except(name="browser")
@pytest.mark.parametrize(
    ("name", "inputs"),
    [("browser", {"url": MENU}), ("screen", {"rotate": 90}), ("autologin", {"username": "a"})],
)
def test_only_a_task_beside_the_kiosk_counts(site, name, inputs):
    rival = {"uses": f"preflight/linux-{name}", "with": inputs, "when": "target.name == 'cafe'"}
    site.playbook(kiosk(), rival)
    assert f"on cafe, leave this task out, and set {next(iter(inputs))}" in validate(site, code=2)
    site.playbook(kiosk() | {"when": "target.name != 'cafe'"}, rival)
    validate(site)


@pytest.mark.full_except(inputs={"url": ""}, flags=())
@pytest.mark.parametrize("flags", [(), ("--waves", "1,rest", "--soak", "0")])
@pytest.mark.parametrize(
    "inputs", [{"url": ""}, {"url": "{{ facts.hostname[:0] }}"}, {"rotate": "{{ target.name }}"}]
)
def test_only_its_machine_fails(site, inputs, flags):
    site.write("screens.csv", "name,transport\nbad,local\ngood,local\n")
    # Should the guard fail, this account's name keeps the kiosk from changing this computer.
    task = kiosk(username="not valid", **inputs) | {"when": "target.name == 'bad'"}
    site.playbook(MARK, task, health=[sh("touch {{ target.name }}.checked")])
    site.apply(*flags, code=1)
    assert (site.read("bad.done"), site.read("good.done")) == (None, "")
    (site.folder / "bad.checked").unlink(missing_ok=True)
    site.run("watch", "site.yml", code=1)
    assert site.read("bad.checked") == ""


@pytest.mark.full_except(name="kiosk_url_is_file")
@pytest.mark.parametrize(
    ("name", "task"),
    [
        ("kiosk_content_empty", kiosk(url="")),
        ("kiosk_url_is_file", kiosk(url="site/index.html")),
        ("kiosk_hours_ambiguous", kiosk(screen_hours="9:00-5:00")),
        ("kiosk_owns_screen", {"uses": "preflight/linux-screen"}),
    ],
)
def test_mistake_fails_its_machine_before_the_first_task(site, name, task):
    site.write("screens.csv", "name,transport\nbad,local\ngood,local\n")
    site.write("site/index.html", "")
    # Should the guard fail, the first task keeps the others from reaching this computer.
    stop = {"assert": {"that": "target.name == 'good'"}}
    on_bad = [each | {"when": "target.name == 'bad'"} for each in (kiosk(), task)]
    site.playbook(MARK, stop, *on_bad[name != "kiosk_owns_screen" :])
    assert f"--ignore-warning {name}" in site.apply(code=1)
    assert (site.read("bad.done"), site.read("good.done")) == (None, "")
