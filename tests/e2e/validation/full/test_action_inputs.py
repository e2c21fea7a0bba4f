"""The expensive tests of ``../test_action_inputs.py``."""

import pytest

from tests.e2e.validation.test_action_inputs import MARK, MENU, blocks, kiosk, validate
from tests.e2e.validation.test_action_inputs import site as site


def test_the_guides_are_valid_and_a_wrong_cell_is_explained(site):
    assert validate(site) == ""
    site.edit("screens.csv", ",90", ",portrait")
    problem = "on cafe, the input 'rotate' must be an integer, got 'portrait'"
    assert f"{problem}: correct rotate in screens.csv" in validate(site, code=2)
    site.write("builds/quiz/server.js", "")
    site.write("site.yml", next(text for text in blocks("own-app.md") if "server.js" in text))
    assert "linux-kiosk" in site.read("site.yml")
    assert "kiosk_owns_screen" not in validate(site)


def test_undefined_hours_are_an_error(site):
    site.edit("site.yml", " | default('')", "")
    assert "hours" in validate(site, code=2)


@pytest.mark.parametrize(
    "keys",
    [
        {"when": "facts.hostname == 'a'"},
        {"ignore_errors": True},
        kiosk(rotate="{{ url }}", state="absent"),
    ],
)
def test_input_that_may_not_matter_is_a_warning(site, keys):
    site.playbook(kiosk(rotate="{{ url }}") | keys)
    assert "[invalid_param]" in validate(site)


@pytest.mark.parametrize("targets", [(), ("cafe",)])
def test_advice_for_an_empty_cell_is_for_that_cell(site, targets):
    site.edit("screens.csv", MENU, "")
    assert "on cafe: set it for cafe in screens.csv" in validate(site, *targets, code=2)


def test_advice_for_a_wrong_heading_leads_to_the_spreadsheet(site):
    site.edit("screens.csv", ",url,", ",page,")
    assert "not defined: set it for lobby, cafe in screens.csv, or" in validate(site, code=2)


@pytest.mark.parametrize("name", ["url", "site_folder", "media_folder"])
def test_content_gets_no_empty_default(site, name):
    site.edit("screens.csv", ",url,", f",{name},")
    site.playbook(kiosk())
    assert f"add {name}: '{{{{ {name} }}}}' under" in validate(site)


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


@pytest.mark.parametrize(
    ("inputs", "message"),
    [
        ({"url": MENU, "next_urls": [MENU]}, "but it needs refresh_seconds"),
        ({"url": MENU, "args": ["--incognito"]}, "remove it from args, or set idle_minutes to 0"),
        ({"url": "http://a:{{ secret('b') }}@c", "refresh_seconds": 1}, "at least 5"),
        ({"media_folder": "films", "args": "--mute"}, "it must be a list, such as [--mute=yes]"),
        ({"url": MENU, "screen_hours": "9-17"}, "is '9-17', but it is not valid: '9-17' is not"),
    ],
)
def test_kiosks_rule_names_the_input_to_change(site, inputs, message):
    site.playbook(kiosk(**inputs))
    assert message in validate(site, code=2)


@pytest.mark.parametrize(
    "inputs",
    [
        {"url": MENU, "args": ["--incognito"], "idle_minutes": 0},
        {"url": MENU, "args": ["--incognito"], "idle_minutes": "{{ facts.hostname }}"},
        {"url": "{{ facts.hostname }}", "refresh_seconds": 5},
    ],
)
def test_kiosk_that_may_apply_is_valid(site, inputs):
    site.write("screens.csv", "name,address\ncafe,127.0.0.1\n")
    site.playbook(kiosk(**inputs), become=True)
    assert validate(site) == ""
