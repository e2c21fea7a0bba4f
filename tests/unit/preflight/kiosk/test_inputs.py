"""The kiosk refuses exactly what its browser's step would refuse later."""

import re
from inspect import getmodule, getsource
from itertools import product, takewhile

import pytest
import yaml

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.errors import PreflightError
from preflight.kiosk.inputs import find_problems
from preflight.parsing.nested import texts_in
from preflight.templating.scope import Scope
from preflight.templating.template import evaluate_condition

KIOSK, BROWSER = (
    yaml.safe_load((BUILTIN_FOLDERS[0] / name / "action.yml").read_text())
    for name in ("linux-kiosk", "linux-browser")
)
VALUES = {
    "idle_minutes": [None, -1, 0, 1, 1440, 1441],
    "refresh_seconds": [None, -1, 0, 4, 5],
    "next_urls": [[], ["a.test"], [""], [1], "a.test"],
    "args": [[1], ["--incognito"], ["--disable-extensions-except=a"], ["--incognito2"], "--a"],
}


def defaults(action):
    return {name: each.get("default") for name, each in action["inputs"].items()}


def browser_accepts(inputs):
    scope = Scope(item=defaults(BROWSER) | inputs)
    try:
        return all(
            evaluate_condition(condition, scope)
            for task in takewhile(lambda task: "assert" in task, BROWSER["tasks"])
            if evaluate_condition(task.get("when"), scope)
            for condition in texts_in(task["assert"]["that"])
        )
    except PreflightError:
        return False


def test_rules_agree_with_those_of_the_browser():
    for values in product(*VALUES.values()):
        inputs = dict(zip(VALUES, values, strict=True), url="a.test")
        assert any(find_problems(defaults(KIOSK) | inputs)) != browser_accepts(inputs), inputs


def test_player_is_free_of_the_browsers_rules():
    inputs = {"media_folder": "films", "idle_minutes": -1, "args": ["--incognito"]}
    assert not any(find_problems(defaults(KIOSK) | inputs))


@pytest.mark.parametrize("content", ["url", "site_folder", "media_folder"])
def test_rules_need_only_the_inputs_that_a_bundle_of_0_13_passes(content):
    passed = (
        "url site_folder media_folder screen_hours username allowed_urls forget_visitors "
        "idle_minutes refresh_seconds next_urls args"
    )
    inputs = {name: defaults(KIOSK)[name] for name in passed.split()}
    assert not any(find_problems(inputs | {content: "a"}))


def test_first_step_passes_each_input_that_a_rule_reads():
    read = set(re.findall(r'inputs(?:\[|\.get\()"(\w+)"', getsource(getmodule(find_problems))))
    passed = set(re.findall(r"'(\w+)': \1\b", KIOSK["tasks"][0]["for_each"]))
    assert {"url"} <= read <= passed, "add it to the step 'Check the inputs' in action.yml"


@pytest.mark.parametrize(
    ("name", "good", "bad"),
    [
        ("volume", [0, 100, "80"], [-1, 101, 0.8, "80%", "080", False, []]),
        ("resolution", ["1920x1080"], ["1080p", "1920 x 1080", "0x0", "1920x1080\n"]),
        ("sound_output", ["hdmi", "alsa_output.pci-0000_00_1f.3.analog-stereo"], ["My TV", "a\\"]),
    ],
)
def test_values_for_picture_and_sound(name, good, bad):
    values = ["", None, *good, *bad]
    assert [each for each in values if any(find_problems(defaults(KIOSK) | {name: each}))] == bad
