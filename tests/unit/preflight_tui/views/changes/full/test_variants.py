"""The expensive tests of ``../ci/test_variants.py``."""

import re
from pathlib import Path

import pytest
from msgspec import UNSET

from preflight.events import Change
from preflight.request import Request
from preflight_tui.views.text.command_line import Invocation
from tests.support.report_forms import FORMS, as_text, whole_run
from tests.unit.preflight_tui.views.changes.ci.test_variants import (
    FAULTS,
    FLEET,
    ROOMS,
    checked,
    departures,
    finished,
    planted,
    said_to_differ,
    templated,
    written,
)


@pytest.mark.parametrize("fault", FAULTS)
def test_every_form_names_the_odd_machine_and_shows_how_it_differs(fault):
    for seed in range(5):
        run, odd = planted(seed, fault)
        for form in FORMS:
            text = form(run)
            if fault == "no change":
                assert f"all but {odd}" in text, text
                assert not said_to_differ(text), text
            else:
                assert said_to_differ(text) == {odd}, text
                how = departures(text)
                assert " ".join(FAULTS[fault].split()) in "\n".join(how), text


def test_machines_that_differ_only_by_name_address_or_folder_are_one_group():
    for seed in range(15):
        run, _ = planted(seed, "")
        for form in FORMS:
            text = form(run)
            assert not said_to_differ(text), text
            assert text.count("+volume=6") <= 1, text


@pytest.mark.parametrize("has_own_values", [False, True])
@pytest.mark.parametrize("fault", FAULTS)
def test_one_change_on_200_machines_takes_12_lines_with_its_odd_machine(fault, has_own_values):
    run, odd = planted(0, fault, size=200, has_own_values=has_own_values)
    text = as_text(run, Invocation(Request(playbook=Path("p.yml")), Path(), str))
    assert sum(max(1, -(-len(line) // 80)) for line in text.splitlines()) <= 12, text
    assert f"{odd} differs:" in text or f"all but {odd}" in text, text
    has_room = (fault, has_own_values) != ("script", True)  # the rest of the script is counted
    assert (FAULTS[fault] if has_room else "cd /srv/lobby  (+2 more)") in text, text


@pytest.mark.parametrize("form", FORMS)
def test_if_all_differ_it_says_so_within_a_bound_and_still_shows_the_outlier(form):
    contents = {name: f"serial={number * 7919}\nurl=live" for number, name in enumerate(FLEET)}
    contents["kiosk-123"] = "serial=1\nurl=staging"
    text = form(written(contents))
    assert "all 200 machines differ" in text
    assert "kiosk-123 differs:" in text
    assert "+url=staging" in text
    assert len(text.splitlines()) <= (12 if form is as_text else 25), text


MANY_VALUES = "".join(f"key{number}={{room}}{number}\n" for number in range(12))


@pytest.mark.parametrize("old", [None, "old"])
@pytest.mark.parametrize(
    ("template", "values"),
    [
        ("url=https://{value}/{room}", ("live.example.org", "staging.example.org")),
        ("url=https://{value}/{room}", ("example.org", "staging.example.org")),
        ("room={room}\nserver={value}", ("live", "staging")),
        ("play {room} volume={value}", ("5", "50")),
        ("play {room} volume={value}", ("5", "-5")),
        ("{room}/{value}/{room}", ("live", "staging")),
        ("copy {room} {value}", ("from to", "to from")),
        ("url=/{room}{value}", ("", "?debug=1")),
        ("a=http://live/{room}\nb=http://{value}/{room}", ("live", "staging")),
        (MANY_VALUES + "url={value}/{room}", ("live", "staging")),
        ("room={room} " + "and so on " * 30 + "server={value}", ("live", "staging")),
    ],
)
def test_a_value_of_each_machine_does_not_hide_the_odd_one(template, values, old):
    for form in FORMS:
        text = form(templated(template, values, old=old))
        assert re.findall(r"(\S+) differs:", text) == ["k07"], text
        assert any(re.match(rf"(with )?\+.*{re.escape(values[1])}", x) for x in departures(text))


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize(
    "rooms",
    [[*ROOMS[:3], *(f"room-{n}" for n in range(9))], ROOMS[:6] * 2, [*ROOMS[:11], "lobby"]],
)
def test_the_odd_machine_comes_first_if_rooms_are_shared_or_resemble_each_other(form, rooms):
    text = form(templated("url=https://{value}/{room}", ("live", "staging"), rooms))
    assert re.findall(r"(\S+) differs?:", text)[0] == "k07", text
    assert "+url=https://staging/" in text


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("rooms", [ROOMS, ROOMS[:3], [*ROOMS[:11], "lobby"]])
def test_own_values_without_a_mistake_name_nobody(form, rooms):
    text = form(templated("url=https://{value}/{room}", ("live", "live"), rooms, old="old"))
    assert "own values, none stands out" in text
    assert not said_to_differ(text) - {"machines"}, text
    assert not departures(text), text


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("old", [None, "{} bytes"])
def test_sizes_and_hashes_of_own_files_single_nobody_out(form, old):
    changes = {
        name: [
            Change(
                path=f"/media/{name}-{letter}.jpg",
                before=old and old.format(9 if number == 2 else 6),
                after=f"{5 if number == 4 else 6} bytes, sha256 {number * 999 + ord(letter):032x}",
                before_kind="digest" if old else UNSET,
                after_kind="digest",
            )
            for letter in "abc"
        ]
        for number, name in enumerate(FLEET[:8])
    }
    text = form(checked(changes))
    assert "none stands out" in text
    assert not departures(text), text


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("folders", [["/etc", "/opt"], ["/etc", "/etc", "/etc", "/opt"]])
def test_one_other_folder_is_a_difference(form, folders):
    names = FLEET[: len(folders)]
    events = [
        finished(name, changes=[Change(path=f"{folder}/ini", before="9 bytes")])
        for name, folder in zip(names, folders, strict=True)
    ]
    assert said_to_differ(form(whole_run(names, events))) == {names[-1]}
