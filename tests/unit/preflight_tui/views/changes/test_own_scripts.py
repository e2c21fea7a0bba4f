"""Built-in scripts are described, while the user's scripts and values stay in sight."""

from pathlib import Path

import jinja2
import pytest

from preflight import builtin_actions
from preflight.errors import Reason
from preflight.events import (
    Change,
    MessageFacts,
    Outlook,
    PlannedAction,
    PlannedTask,
    TargetStarted,
    TaskFinished,
)
from preflight.events.from_text import messages
from preflight_tui.views.changes.own_scripts import OwnScripts, describe_file
from preflight_tui.views.changes.script_listing import ScriptListing
from preflight_tui.views.text.reasons import explain


def shown(event, uses="preflight/linux-app"):
    scripts = OwnScripts()
    task = PlannedTask(key="app/step", name="Step", module="shell")
    action = PlannedAction(key="app", name="App", uses=uses)
    scripts.describe(TargetStarted(transport="local", tasks=[task], actions=[action]))
    return scripts.describe(event)


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ("would run sh -c cd / || exit…", "would run a built-in script"),
        ("ran control.ps1", "ran a built-in script"),
        ("sh -c true finds nothing to do", "a built-in script finds nothing to do"),
        ("would run systemctl daemon-reload", "would run systemctl daemon-reload"),
        ("/srv/page: 4e73 → ac6f", "/srv/page: 4e73 → ac6f"),
    ],
)
def test_only_our_commands_are_described(message, expected):
    outlook = Outlook(details=["script: long"])
    event = TaskFinished(
        task="app/step", status="changed", message=message, outlook=outlook, difference="digest"
    )
    event = messages.fill(event)
    described = shown(event)
    assert (described.message, described.outlook.details) == (expected, [])
    assert described.difference == "digest"
    assert shown(event, uses="own-action") == event


@pytest.mark.parametrize(
    ("facts", "expected"),
    [
        (MessageFacts(outcome="ran", command="a | b"), "ran a built-in script"),
        (MessageFacts(outcome="ran", command="a", is_cut=True), "ran a built-in script"),
        (MessageFacts(outcome="ran", command="a"), "other words; …"),
    ],
)
def test_the_wording_does_not_decide_what_is_a_script(facts, expected):
    event = TaskFinished(
        task="app/step", status="changed", message="other words; …", message_facts=facts
    )
    assert shown(event).message == expected


def test_an_installed_script_shows_only_the_users_values():
    source = Path(builtin_actions.__file__).with_name("linux-browser") / "browser.sh"
    environment = jinja2.Environment(comment_start_string="{##")
    environment.filters |= {"quote": str, "to_json": str}
    template = environment.from_string(source.read_text())
    old, new = (template.render(url=url) for url in ("old", "new"))
    path = "/etc/preflight/browser.sh"
    change = describe_file(Change(path=path, before=old, after=new))
    assert {*change.before.splitlines()} ^ {*change.after.splitlines()} == {
        "url='old'",
        "url='new'",
    }
    assert len(change.after) < 200
    edited = describe_file(Change(path=path, before=f"{new}\nexit", after=new))
    assert edited.before.startswith("(another version of the script)")
    settings = Change(path="/etc/preflight/apps/a/next/environment", after="export A=1\n" * 30)
    assert describe_file(settings) == settings


def test_a_script_that_is_joined_from_parts_is_not_printed():
    change = Change(path="/usr/local/bin/preflight-app", after="true\n" * 30)
    assert describe_file(change).after == "(a built-in script of 30 lines)"


def test_the_browsers_extension_is_not_printed():
    source = Path(builtin_actions.__file__).with_name("linux-browser") / "page-keeper/keeper.js"
    change = Change(path="/etc/preflight/page-keeper/keeper.js", after=source.read_text())
    assert describe_file(change).after.startswith("(a built-in script")


def test_a_listing_keeps_all_params_and_each_script_once():
    params = 'script:\n  one\n\n  two\nargs: ["-c","one\\n\\ntwo\\n","\\***"]\ncwd: /'
    labelled, script = ScriptListing().of_step(Outlook(details=[params])).details
    label, text = script.split(":\n")
    assert labelled == f'script: {label}\nargs: ["-c",{label},"\\***"]\ncwd: /'
    assert text == "  one\n\n  two"


def test_every_code_has_words():
    assert [reason for reason in Reason if " " not in explain(reason)] == []
