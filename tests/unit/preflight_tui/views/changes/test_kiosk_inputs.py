"""A kiosk's changed inputs, read from the files that the real action renders."""

import json

import pytest
import yaml

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.engine.preparation import prepare
from preflight.events import Change
from preflight.plan.offline import OfflineRenderer
from preflight.redaction import hidden
from preflight.request import Request
from preflight_tui.views.changes.kiosk.inputs import changed_inputs
from preflight_tui.views.changes.own_scripts import describe_file

PAGE = {"url": "http://127.0.0.1/a", "refresh_seconds": 30}
EDITS = {
    "url": ("http://127.0.0.1/it's", "url: http://127.0.0.1/a → http://127.0.0.1/it's"),
    "screen_hours": (
        ["mon,wed-fri 9:30-18:00", "sun 10:00-12:00"],
        "screen_hours: always on → mon,wed-fri 09:30-18:00; sun 10:00-12:00",
    ),
    "username": ("guest", "username: kiosk → guest"),
    "allowed_urls": (
        ["127.0.0.1:9"],
        "allowed_urls or another lock of the browser: changed (hidden)",
    ),
    "forget_visitors": (True, "forget_visitors: false → true"),
    "keyboard": (True, "keyboard: false → true"),
    "idle_minutes": (0, "idle_minutes: 3 → 0"),
    "refresh_seconds": (60, "refresh_seconds: 30 → 60"),
    "next_urls": (["127.0.0.1/b", "127.0.0.1/c"], "next_urls: none → 127.0.0.1/b, 127.0.0.1/c"),
    "args": (["--lang=de", "--user-agent=a b"], "args: none → --lang=de, --user-agent=a b"),
    "rotate": (90, "rotate: 0 → 90"),
    "hide_pointer": (True, "hide_pointer: false → true"),
}


def named(changes):
    return list(map(str, changed_inputs(list(changes), are_noted=True)))


def rendered_files(folder, inputs):
    """Return the text of each file that the action renders, and whether its mode hides the diff."""
    task = {"uses": "preflight/linux-kiosk", "with": inputs}
    (folder / "site.yml").write_text(json.dumps({"become": True, "tasks": [task]}))
    plan = prepare(Request(playbook=folder / "site.yml", folder=folder, dry_run=True)).plans[0]
    renderer, files = OfflineRenderer(plan.vars, plan.host.names()), {}
    for step in plan.tasks:
        if step.module != "file" or renderer.is_disabled(step):
            continue
        for scope in renderer.item_scopes(step, renderer.for_each(step).value):
            args = renderer.value(step.params, scope).value or step.params
            text = args.get("content")
            if template := args.get("content_template"):
                text = renderer.file((step.file.parent / template).read_text(), scope).value
            files[args["dest"]] = text, args.get("mode", "4").endswith("0")
    return files


@pytest.fixture
def edit(tmp_path):
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, address: 127.0.0.1}]}")
    (tmp_path / "films").mkdir()
    (tmp_path / "films/a.png").write_text("picture")

    def describe(before, after):
        old, changes = rendered_files(tmp_path, before) if before else {}, []
        for path, (text, is_private) in rendered_files(tmp_path, after).items():
            change = Change(path=path, before=old.get(path, [None])[0], after=text)
            if change.before != change.after:
                changes.append(hidden(change) if is_private else change)
        lines = named(changes)
        assert named(map(describe_file, changes)) == lines  # as the report gets them
        return lines

    return describe


def test_each_input_is_covered():
    action = yaml.safe_load((BUILTIN_FOLDERS[0] / "linux-kiosk/action.yml").read_text())
    assert action["inputs"].keys() - EDITS.keys() == {"site_folder", "media_folder", "state"}


@pytest.mark.parametrize("name", EDITS)
def test_an_edit_names_only_its_input(edit, name):
    value, line = EDITS[name]
    assert edit(PAGE, PAGE | {name: value}) == [line]


def test_a_new_kiosk_has_no_old_values_and_no_defaults(edit):
    assert edit(None, {"url": "127.0.0.1", "rotate": 90}) == ["url: 127.0.0.1", "rotate: 90"]


def test_the_players_args_and_the_end_of_hours(edit):
    films = {"media_folder": "films"}
    assert edit(films | {"screen_hours": ["08:00-17:00"]}, films | {"args": ["--mute"]}) == [
        "screen_hours: removed, so always on",
        "args: none → --mute",
    ]


@pytest.mark.parametrize("login", ["http://staff:{}@", "staff:{}@", "http://staff:1/{}@", "{}@"])
def test_a_login_is_not_shown(edit, login):
    old, new = (PAGE | {"next_urls": [f"{login.format(word)}127.0.0.1"]} for word in ("zq1", "zq2"))
    (line,) = edit(old, new)
    assert line.endswith(": changed (hidden)")
    assert "zq" not in str([line, edit(PAGE, new), edit(old, PAGE)])


def test_a_login_without_a_password_is_not_shown_either(edit):
    assert edit(PAGE, PAGE | {"args": ["http://zq@127.0.0.1"]}) == [
        "args: none → http://…@127.0.0.1"
    ]


def test_a_damaged_old_value_is_left_out():
    change = Change(path="/etc/preflight/screen.sh", before="rotate='1\n", after="rotate=90\n")
    assert named([change]) == ["rotate: 90"]
