"""The expensive tests of ``../test_plugin_files.py``."""

import json
import shutil
from pathlib import Path

from tests.e2e.plugins.test_plugin_files import create, warnings
from tests.support.command import preflight
from tests.support.probe_plugin import write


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
