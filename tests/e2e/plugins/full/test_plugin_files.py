"""The expensive tests of ``../test_plugin_files.py``."""

import json
import shutil
from pathlib import Path

from tests.e2e.plugins.test_plugin_files import create, warnings
from tests.support.command import preflight
from tests.support.probe_plugin import events, probe, run, write

EDITOR = """\
#!/usr/bin/env python3
from preflight_sdk import FileEditor, serve
def swap(text, source: str):
    return text.replace("old", source)
serve(FileEditor(swap, version="1"))
"""

READER = """\
#!/usr/bin/env python3
from dataclasses import dataclass, field
from preflight_sdk import CheckResult, serve
@dataclass
class Params:
    source: str = ""
    logo: str = ""
    film: str = field(default="", metadata={"format": "controller-path"})
class Reader:
    name, version, params = "reader", "1", Params
    def check(self, ctx, args, handle):
        return CheckResult(True, " ".join(f"{it}={open(it).read()}" for it in args.values()))
    def apply(self, ctx, args, handle):
        raise NotImplementedError
serve(Reader)
"""


def test_sources_are_those_beside_the_task_in_a_run_a_review_and_a_bundle(tmp_path):
    project, out = tmp_path / "project", tmp_path / "out"

    def task(code, **params):
        return {"module": "probe", "params": {"apply": f"({code}, ApplyResult())[1]", **params}}

    def opening(name, path, **params):
        return task(f"handle.put_file('{out}/{name}', open({path}, 'rb'))", **params)

    tasks = [
        opening("opened", "args['src']", src="film"),
        task(f"handle.copy('{out}/nested', args['files'][0]['src'])", files=[{"src": "film"}]),
        task(f"handle.put_file('{out}/data', args['v']['src'].encode())", v={"src": "film"}),
        {**opening("looped", "args['src']", src="{{ item }}"), "for_each": ["film", "film"]},
        opening("configured", "ctx.config['source']"),
        task(f"handle.copy('{out}/copied', args['logo'])", logo="logo"),
        {"module": "signage_sync", "params": {"source": "media", "dest": f"{out}/media"}},
        {**task(f"handle.copy('{tmp_path}/built', 'un' + 'named')"), "ignore_errors": True},
        task(f"handle.copy('{out}/tree', args['src'])", src="media"),
        {"uses": "own/show"},
    ]
    names = ("film", "logo", "media/synced", "unnamed")
    files = {f"{room}/{name}": room for room in ("lobby", "other") for name in names}
    action = {"name": "own/show", "tasks": [opening("action", "args['src']", src="film")]}
    files |= {
        "preflight.yml": {},
        "actions/own/show/action.yml": action,
        "actions/own/show/film": "action",
        "lobby/site.yml": {"plugins": {"probe": {"config": {"source": "film"}}}, "tasks": tasks},
    }
    create(project, files)
    (project / "lobby/media/empty").mkdir()
    declared = '{"properties": {"%s": {"format": "controller-path"}}}'
    schemas = f"params_schema = {declared % 'src'}; config_schema = {declared % 'source'}"
    write(project, declarations=schemas)
    shutil.copy(
        Path(__file__).parents[4] / "plugins/preflight-plugin-signage_sync", project / "plugins"
    )
    expected = dict.fromkeys(("opened", "nested", "looped", "configured", "copied"), "lobby")
    expected |= {"synced": "lobby", "action": "action", "data": "film"}

    def apply(folder, *args):
        outcome = preflight(folder, "apply", *args, "--output", "json")
        assert outcome.code == 0, outcome
        assert {p.name: p.read_text() for p in out.rglob("*") if p.is_file()} == expected
        assert (out / "tree/empty").is_dir()
        shutil.rmtree(out)
        return outcome

    start, playbook = project / "other", "../lobby/site.yml"
    assert not warnings(apply(start, playbook))

    assert preflight(start, "stage", playbook, "--bundle-output-dir", str(tmp_path)).code == 0
    assert preflight(start, "check", playbook, "--save", "review").code == 0
    (project / "lobby/film").write_text("edited")
    assert "film" in preflight(start, "apply", "--reviewed", "review").out
    assert not out.exists()

    params = json.dumps({"src": "site.yml", "check": "CheckResult(False, 'got ' + args['src'])"})
    typed = preflight(project / "lobby", "plugin", "run", "probe", "--params", params)
    assert f"got {project}/lobby/site.yml" in typed.out

    shutil.rmtree(project)
    bundled = apply(tmp_path, "--bundle", str(next(tmp_path.glob("*.zip"))))
    assert "unnamed is not in the bundle: name it" in bundled.out


def test_source_beside_the_playbook_opens_wherever_the_run_began(tmp_path):
    calls = [{"source": "room/a"}, {"film": "a"}, {"film": "a", "logo": "b"}]
    tasks = [{"module": "reader", "params": params} for params in calls]
    files = {"preflight.yml": {}, "room/site.yml": {"tasks": tasks}, "room/a": "room"}
    files |= {"a": "project", "b": "logo", "other/a": "other", "other/b": "other"}
    create(tmp_path, {**files, "plugins/preflight-plugin-reader": READER})
    full = f"{tmp_path}/room/a=room"
    for start in ("room", ".", "other"):
        outcome = preflight(
            tmp_path / start, "check", str(tmp_path / "room/site.yml"), "--output", "json"
        )
        messages = [event["message"] for event in events(outcome, "task_finished")]
        assert messages == ["room/a=room", full, f"{full} b=logo"]
        assert not warnings(outcome)


def test_token_among_the_params_hides_only_the_diffs_that_have_it(tmp_path):
    create(tmp_path, {"preflight.yml": {}, "plain": "Vendor-5521"})
    for command in ("identity generate --out key", "encrypt cms --identity key --from-file plain"):
        assert preflight(tmp_path, "secret", *command.split()).code == 0
    changes = f"[Change('{tmp_path}/' + n, 'a', new) for n, new in (('x', 'b'), ('y', args['t']))]"
    task = probe(f"CheckResult(True, changes={changes})")
    task["params"]["t"] = "secret:cms"
    write(tmp_path, task)
    public, private = events(run(tmp_path, "check"), "task_finished")[0]["changes"]
    assert (public["after"], "hidden" in private["after"]) == ("b", True)


def test_pin_that_differs_only_by_line_ends_says_so(tmp_path):
    task = {"module": "swap", "params": {"path": "f", "source": "v"}}
    files = {"preflight.yml": {}, "site.yml": {"tasks": [task]}}
    create(tmp_path, {**files, "plugins/preflight-plugin-swap": EDITOR})
    assert preflight(tmp_path, "plugin", "lock").code == 0
    head, _, rest = EDITOR.partition("\n")
    for text, is_named in ((rest.replace("\n", "\r\n"), True), (f"{rest}#", False)):
        (tmp_path / "plugins/preflight-plugin-swap").write_bytes(f"{head}\n{text}".encode())
        outcome = preflight(tmp_path, "validate", "site.yml")
        assert (outcome.code, "line ends" in outcome.err + outcome.out) == (2, is_named)


def test_edit_of_a_missing_file_is_skipped_unless_an_earlier_task_creates_it(tmp_path):
    def swap(name, **keys):
        return {"module": "swap", "params": {"path": f"{tmp_path}/{name}", "source": "v"}, **keys}

    tasks = [
        swap("typo"),
        {"file": {"dest": f"{tmp_path}/made", "content": "old\n"}},
        swap("{{ item }}", for_each=["made", "gone"]),
    ]
    files = {"preflight.yml": {}, "room/site.yml": {"tasks": tasks}, "room/v": ""}
    create(tmp_path, {**files, "plugins/preflight-plugin-swap": EDITOR})
    checked = preflight(tmp_path, "check", "room/site.yml", "--save", "review", "--output", "json")
    assert f"{tmp_path}/typo does not exist" in events(checked, "task_finished")[0]["message"]
    applied = preflight(tmp_path, "apply", "--reviewed", "review", "--output", "json")
    assert events(applied, "task_finished")[0]["status"] == "skipped"
    assert [event["status"] for event in events(applied, "item_finished")] == ["changed", "skipped"]
    assert warnings(checked) == warnings(applied) == []
    assert (tmp_path / "made").read_text() == "v\n"


def test_chunks_take_a_mode_and_only_private_settings_are_hidden(tmp_path):
    create(tmp_path, {"preflight.yml": {}})
    file = tmp_path / "large"
    put = f"handle.put_file('{file}', __import__('io').BytesIO(bytes(7 << 20)), mode=0o600)"
    changes = f"[Change(p, 'a', 'b') for p in ('input', 'password', '{file} [wifi] pin')]"
    check = f"handle.get_file('{file}') and CheckResult(True, changes={changes})"
    show = probe(check, "ApplyResult(settles_later=True)")
    write(tmp_path, probe(apply=f"{put} or ApplyResult()"), show)
    outcome = run(tmp_path)
    assert (file.stat().st_size, file.stat().st_mode & 0o777) == (7 << 20, 0o600)
    shown = events(outcome, "task_finished")[1]["changes"]
    assert [change["before"] == "a" for change in shown] == [True, False, False]
    assert not warnings(outcome)


def test_background_edits_of_one_file_take_turns(tmp_path):
    path = str(tmp_path / "f")
    tasks = [
        {"module": "swap", "params": {"path": path, "source": "new"}, "background": True},
        {"file_line": {"path": path, "line": "old"}, "background": True},
    ]
    files = {"preflight.yml": {}, "site.yml": {"tasks": tasks}, "f": "old\n"}
    create(tmp_path, {**files, "plugins/preflight-plugin-swap": EDITOR})
    assert run(tmp_path).code == 0
    assert (tmp_path / "f").read_text() == "new\nold\n"
