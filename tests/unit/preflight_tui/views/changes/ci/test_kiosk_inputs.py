"""A kiosk's changed inputs, from the module ``file``'s diffs of what the real action renders."""

import json

import pytest
import yaml
from msgspec.structs import replace

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.engine.preparation import prepare
from preflight.events import Change
from preflight.kiosk.changed_inputs import changed_inputs
from preflight.plan.offline import OfflineRenderer
from preflight.request import Request
from preflight_tui.views.changes.own_scripts import describe_file
from tests.support.modules import workbench

NOTE = "/etc/preflight/kiosk/inputs.json"
PAGE = {"url": "http://127.0.0.1/a"}
FILMS = {"media_folder": "films"}
# For each input: the others that it needs, two values, and the text for an edit between those.
EDITS = {
    "url": ({}, "127.0.0.1/a", "127.0.0.1/it's", "127.0.0.1/a → 127.0.0.1/it's"),
    "site_folder": ({}, "films", "./clips/", "films → clips"),
    "media_folder": ({}, "films", "clips", "films → clips"),
    "slideshow": (FILMS, True, False, "true → false"),
    "screen_hours": (
        FILMS,
        "08:00-17:00",
        ["mon,wed-fri 9:30-18:00", "sun 10:00-12:00"],
        "mon-sun 08:00-17:00 → mon,wed-fri 09:30-18:00; sun 10:00-12:00",
    ),
    "username": (PAGE, "guest", "visitor", "guest → visitor"),
    "allowed_urls": (PAGE, ["a.test/x"], ["a.test", "b.test:9"], "a.test/... → a.test, b.test:9"),
    "forget_visitors": (PAGE, True, False, "true → false"),
    "keyboard": (PAGE, True, False, "true → false"),
    "idle_minutes": (PAGE, 5, 0, "5 → 0"),
    "refresh_seconds": (PAGE, 30, 60, "30 → 60"),
    "next_urls": (
        PAGE | {"refresh_seconds": 30},
        ["a.test"],
        ["b.test", "c.test"],
        "a.test → b.test, c.test",
    ),
    "args": (PAGE, ["--lang=de"], ["--a", "--user-agent=a b"], "--lang=de → --a, --user-agent=a b"),
    "resolution": (PAGE, "800x600", "1920x1080", "800x600 → 1920x1080"),
    "sound_output": (PAGE, "jack", "hdmi", "jack → hdmi"),
    "volume": (PAGE, 80, 0, "80 → 0"),
    "rotate": (PAGE, 90, 180, "90 → 180"),
    "hide_pointer": (PAGE, True, False, "true → false"),
}
_RENDERED = {}  # planning the action takes most of the time


def named(changes, *, are_noted=True):
    return list(map(str, changed_inputs(list(changes), are_noted=are_noted)))


def rendered_files(folder, inputs):
    """Return the params of each file that the action renders or removes, by its path."""
    task = {"uses": "preflight/linux-kiosk", "with": inputs}
    (folder / "site.yml").write_text(json.dumps({"become": True, "tasks": [task]}))
    plan = prepare(Request(playbook=folder / "site.yml", folder=folder, dry_run=True)).plans[0]
    renderer, files = OfflineRenderer(plan.vars, plan.host.names()), {}
    for step in plan.tasks:
        if step.module != "file" or renderer.is_disabled(step):
            continue
        for scope in renderer.item_scopes(step, renderer.for_each(step).value):
            args = dict(renderer.value(step.params, scope).value or step.params)
            if name := args.get("content_template"):
                args["content"] = renderer.file((step.file.parent / name).read_text(), scope).value
            kept = args.keys() & {"content", "mode", "ensure", "show_diff"}
            files[args["dest"]] = {name: args[name] for name in kept}
    return files


@pytest.fixture
async def edit(tmp_path):
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: a, address: 127.0.0.1}]}")
    for path in ("films/a.png", "films/index.html", "clips/a.png", "clips/index.html"):
        (tmp_path / path).parent.mkdir(exist_ok=True)
        (tmp_path / path).write_text("picture")

    def files(inputs):
        if (key := json.dumps(inputs)) not in _RENDERED:
            _RENDERED[key] = rendered_files(tmp_path, inputs)
        return _RENDERED[key]

    async def describe(before, after, lacks=(), **options):
        old, changes = {} if before is None else files(before), []
        for path, args in files(after).items():
            if args != old.get(path) or path in lacks:
                (file := tmp_path / "stand-in").unlink(missing_ok=True)
                if path in old and path not in lacks:
                    await bench.apply("file", dest=str(file), **old[path])
                result = await bench.check("file", dest=str(file), **args)
                changes += [
                    replace(each, path=each.path.replace(str(file), path))
                    for each in result.redacted
                ]
        lines = named(changes, **options)
        assert named(map(describe_file, changes), **options) == lines  # as the report gets them
        return lines

    async with workbench(tmp_path) as bench:
        yield describe


def test_each_input_is_covered():
    """Commands remove a page or the kiosk, so ``tui/test_kiosk_task.py`` has records of that."""
    action = yaml.safe_load((BUILTIN_FOLDERS[0] / "linux-kiosk/action.yml").read_text())
    assert action["inputs"].keys() - EDITS.keys() == {"state"}, f"add it to EDITS in {__file__}"


async def test_a_list_of_folders_is_named(edit):
    listed = {"media_folder": ["./films/", "/mnt/signs/hall"]}
    assert await edit(FILMS, listed) == ["media_folder: films → films, .../hall"]
    assert await edit(FILMS, {"media_folder": ["films"]}) == []


@pytest.mark.full_except("sound_output")
@pytest.mark.parametrize("name", EDITS)
async def test_an_input_is_named_when_added_edited_and_removed(edit, name):
    base, first, second, text = EDITS[name]
    own, hint = base | {name: first}, "give it a line NAME=VALUE in linux-kiosk/settings.j2"
    assert await edit(own, base | {name: second}) == [f"{name}: {text}"], hint
    for before, after in [(base, own)] + [(own, base)] * (name != "url"):
        assert [line.partition(": ")[0] for line in await edit(before, after)] == [name]


async def test_a_new_kiosk_has_no_old_values_and_no_defaults(edit):
    assert await edit(None, {"url": "127.0.0.1", "rotate": 90}) == ["url: 127.0.0.1", "rotate: 90"]


async def test_the_players_args_and_the_end_of_hours(edit):
    assert await edit(FILMS | {"screen_hours": ["08:00-17:00"]}, FILMS | {"args": ["--mute"]}) == [
        "screen_hours: removed, so always on",
        "args: none → --mute",
    ]


async def test_an_output_that_is_not_set_does_not_read_as_silence(edit):
    chosen = PAGE | {"volume": 0, "sound_output": "hdmi"}
    assert await edit(PAGE, chosen) == ["sound_output: not set → hdmi", "volume: not set → 0"]
    assert await edit(chosen, PAGE) == [
        "sound_output: hdmi → not set, so the machine chooses",
        "volume: 0 → not set, so the earlier volume returns",
    ]


async def test_only_the_dates_that_changed_are_named(edit):
    kept = ["tue-sun 10am-6pm", "2027-01-01 closed"]
    old = [*kept, "2027-05-15 10am-2pm"]
    new = [*kept, "2027-12-24 to 2027-12-28 closed", "2027-12-31 closed"]
    assert await edit(FILMS | {"screen_hours": old}, FILMS | {"screen_hours": new}) == [
        "screen_hours on 2027-05-15: 10:00-14:00 → as usual",
        "screen_hours on 2027-12-24 to 2027-12-28, 2027-12-31: as usual → closed",
    ]


async def test_an_edit_of_allowed_urls_is_told_from_one_of_the_page(edit):
    old, moved = ({"url": url, "allowed_urls": ["c.test/1"]} for url in ("a.test", "b.test"))
    assert await edit(old, moved) == ["url: a.test → b.test"]
    _, line = await edit(old, moved | {"allowed_urls": ["c.test/2"]})
    assert line == "allowed_urls: an entry changed (hidden)"
    _, line = await edit(old, moved, are_noted=False)
    assert line == "allowed_urls or another lock of the browser: changed (hidden)"


async def test_without_an_old_list_the_new_one_is_given(edit):
    locked = PAGE | {"allowed_urls": ["a.test"]}
    assert await edit(PAGE, locked, lacks=[NOTE]) == ["allowed_urls: a.test"]
    assert await edit(locked, PAGE, lacks=[NOTE]) == ["allowed_urls: all sites"]
    assert await edit(locked, locked, lacks=[NOTE]) == []


@pytest.mark.full_except("{}@")
@pytest.mark.parametrize("login", ["http://staff:{}@", "staff:{}@", "http://staff:1/{}@", "{}@"])
async def test_a_login_is_not_shown(edit, login):
    page = PAGE | {"refresh_seconds": 30}
    old, new = (page | {"next_urls": [f"{login.format(word)}127.0.0.1"]} for word in ("zq1", "zq2"))
    (line,) = await edit(old, new)
    assert line.endswith(": changed (hidden)")
    assert "zq" not in str([line, await edit(page, new), await edit(old, page)])


async def test_a_login_without_a_password_is_not_shown_either(edit):
    assert await edit(PAGE, PAGE | {"args": ["http://zq@127.0.0.1"]}) == [
        "args: none → http://…@127.0.0.1"
    ]


def test_a_damaged_old_value_is_left_out():
    change = Change(path="/etc/preflight/screen.sh", before="rotate='1\n", after="rotate=90\n")
    assert named([change]) == ["rotate: 90"]
    assert named([Change(path=NOTE, before="[1", after='{"media_folder": ["a"]}')]) == []


def test_any_input_in_the_settings_is_named_even_if_its_default_has_no_line():
    change = Change(path="/etc/preflight/kiosk/settings", before="rotate=90\n", after="url='a b'\n")
    assert named([change]) == ["url: a b", "rotate: 90 → 0"]
