"""The expensive tests of ``../test_action_inputs.py``."""

import re

import pytest

from tests.e2e.validation.test_action_inputs import MENU, blocks, kiosk, validate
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


@pytest.mark.parametrize(("old", "new"), [("90", "-90"), ("90", "90.0"), (MENU, "htps://a.org")])
def test_bad_cell_is_named(site, old, new):
    site.edit("screens.csv", old, new)
    assert re.search(f"on cafe, .*{new}.* in screens.csv", validate(site, code=2))


def test_bad_hours_name_their_file_and_a_password_is_not_shown(site):
    site.edit("preflight.yml", "inventory:", "inventory:\n  vars_dir: .")
    site.write("host_vars/cafe.yml", "{hours: [daily], url: 'https://me:hun/ter2@a.org'}")
    site.playbook(kiosk(url="{{ url }}", screen_hours="{{ hours | default([]) }}"))
    output = validate(site, code=2)
    assert "correct hours in host_vars/cafe.yml" in output
    assert "correct url in host_vars/cafe.yml" in output
    assert "ter2" not in output


@pytest.mark.parametrize(
    ("inputs", "blank"),
    [({}, "lobby"), ({"state": "stopped"}, "lobby, cafe"), ({"command": ""}, "lobby, cafe")],
)
def test_content_may_be_empty_where_an_own_app_runs(site, inputs, blank):
    inputs = {"name": "quiz", "username": "kiosk", "command": "quiz"} | inputs
    app = {"uses": "preflight/linux-app", "with": inputs, "when": "target.name == 'cafe'"}
    site.playbook(kiosk(url="{{ page | default('') }}"), app)
    assert f"empty url on {blank}, which" in validate(site, code=2)


@pytest.mark.parametrize("is_read", [True, False])
def test_column_that_the_playbook_reads_is_its_own(site, is_read):
    site.write(
        "screens.csv",
        "name,address,ssh_config,user,site_folder,media_folder,screen_hours,rotate\n"
        "cafe,127.0.0.1,false,a,b,c,d,90\n",
    )
    site.write(
        "a.j2", "{{ user ~ site_folder ~ films ~ screen_hours ~ rotate }}" if is_read else "user"
    )
    reader = {"file": {"dest": "/tmp/a", "content_template": "a.j2"}}
    site.playbook(kiosk(url=MENU), reader, vars={"films": "{{ media_folder }}"})
    unread = set() if is_read else {"site_folder", "media_folder", "screen_hours"}
    assert set(re.findall(r"the (?:column|variable) '(\w+)'", validate(site))) == {
        "rotate",
        *unread,
    }
