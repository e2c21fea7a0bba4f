"""The expensive tests of ``../test_plugin_folder.py``."""

import json
import shutil
import zipfile
from hashlib import sha256
from pathlib import Path

import pytest

from tests.e2e.plugins.test_plugin_folder import ALLOWED, create, plugin, tasks_of
from tests.e2e.plugins.test_plugin_folder import room as room
from tests.support.command import preflight
from tests.support.probe_plugin import events

OPENS = 'Path(args["source"]).read_text()'
CONVERTS = 'subprocess.check_output(["cat", args["source"]], cwd=tempfile.gettempdir(), text=True)'
DECLARED = {"source": {"format": "controller-path"}, "theme_source": {"format": "text"}}


def apply(folder, *args):
    """Return the published playlists, and the names of the warnings."""
    outcome = preflight(folder, "apply", *map(str, args), "--output", "json")
    assert outcome.code == 0, outcome
    messages = [event.get("message") for event in events(outcome, "task_finished")]
    return list(filter(None, messages)), [event["code"] for event in events(outcome, "diagnostic")]


@pytest.mark.parametrize("start", ["project", "elsewhere"])
@pytest.mark.parametrize("room", [".", "rooms"], ids=["top", "subfolder"])
def test_plugins_of_earlier_releases_publish_what_they_collected(tmp_path, room, start):
    # In 0.5.0, a relative path started in the current folder, which was usually the project's.
    files = plugin("v5", 'Path(args["slide"]).read_text()')
    tasks = tasks_of("v5", {"slide": "media/logo"})
    # An undeclared source opens if it is written from the project's folder.
    files |= plugin("v6", OPENS)
    tasks += tasks_of("v6", {"source": f"{room}/slide"})
    # Release 0.7.0 added declared paths, and left text alone.
    files |= plugin("v7", f'{CONVERTS} + " " + args["theme_source"]', DECLARED)
    tasks += tasks_of("v7", {"source": "slide", "theme_source": "slide"})
    files |= {"preflight.yml": {}, "cms.ini": "settings", "media/logo": "logo"}
    files |= {f"{room}/slide": "welcome", f"{room}/site.yml": {"tasks": tasks}}
    create(tmp_path / "project", files)
    create(tmp_path / "elsewhere", dict.fromkeys(("cms.ini", "media/logo", "slide"), "wrong"))

    playlists, warnings = apply(tmp_path / start, tmp_path / "project" / room / "site.yml")
    assert playlists == ["settings logo", "settings welcome", "settings welcome slide"]
    assert not warnings


def test_undeclared_text_arrives_the_same_wherever_the_run_began(tmp_path):
    names = ("nowhere", "in-project", "in-room", "in-other")
    tasks = tasks_of("cms", *({"source": name} for name in names))
    tasks[2] |= ALLOWED
    files = {"preflight.yml": {}, "cms.ini": "settings", "room/site.yml": {"tasks": tasks}}
    files |= dict.fromkeys(("in-project", "room/in-room", "other/in-other"), "")
    create(tmp_path, files | plugin("cms", 'args["source"]'))
    for start in (".", "room", "other"):
        playlists, warnings = apply(tmp_path / start, tmp_path / "room/site.yml")
        assert (playlists, warnings) == (["settings nowhere in-project in-room in-other"], [])


@pytest.mark.parametrize("place", ["params", "loop", "config"])
def test_undeclared_source_is_refused_before_any_change(tmp_path, place):
    task = {"module": "cms", "params": {"source": "videos" if place == "params" else "none"}}
    if place == "loop":
        task |= {"params": {"source": "{{ item }}"}, "for_each": ["none", "videos"]}
    config = {"source": "videos"} if place == "config" else {}
    change = {"file": {"dest": str(tmp_path / "changed"), "content": ""}}
    playbook = {"plugins": {"cms": {"config": config}}, "tasks": [change, task]}
    files = {"preflight.yml": {}, "room/site.yml": playbook, "room/videos/a": ""}
    create(tmp_path, files | plugin("cms", '""'))
    for _ in ("without a cached schema", "with one"):
        outcome = preflight(tmp_path, "apply", "room/site.yml")
        assert (outcome.code, "or write room/videos" in outcome.err) == (2, True), outcome
    assert not (tmp_path / "changed").exists()
    outcome = preflight(tmp_path, "validate", "room/site.yml")
    assert (outcome.code, outcome.err.count("or write room/videos")) == (2, 1), outcome


def test_declared_path_is_not_looked_up_in_the_current_folder(tmp_path):
    tasks = tasks_of("cms", {"source": "a"})
    files = {"preflight.yml": {}, "site.yml": {"tasks": tasks}, "other/a": ""}
    create(tmp_path, files | plugin("cms", 'args["source"]', DECLARED))
    assert apply(tmp_path / "other", "../site.yml") == ([f"fallback {tmp_path}/a"], [])


def test_project_behind_a_link_needs_no_full_path(tmp_path):
    files = {"preflight.yml": {}, "a": "", "site.yml": {"tasks": tasks_of("cms", {"source": "a"})}}
    create(tmp_path / "project", files | plugin("cms", 'args["source"]'))
    (tmp_path / "link").symlink_to("project")
    assert apply(tmp_path, "link/site.yml") == (["fallback a"], [])


def test_worker_runs_the_plugin_in_the_projects_folder(room):
    hosts = [{"name": name, "transport": "local"} for name in "ab"]
    create(room.parent, {"preflight.yml": {"inventory": {"hosts": hosts}}})
    playlists, _ = apply(room, "site.yml", "-t", "all", "--processes", 2)
    assert playlists == ["fallback project"] * 2


@pytest.mark.parametrize("param", ["slide", "source"])
def test_review_covers_the_file_in_the_projects_folder(room, param):
    (room / "site.yml").write_text((room / "site.yml").read_text().replace("slide", param))
    assert preflight(room, "check", "site.yml", "--save", "review").code == 0
    (room.parent / "logo").write_text("edited")
    assert preflight(room, "apply", "--reviewed", "review").code == 3


def test_bundle_runs_the_plugin_in_its_copy_of_the_projects_folder(tmp_path, room):
    assert preflight(room, "stage", "site.yml", "--bundle-output-dir", str(tmp_path)).code == 0
    shutil.rmtree(room.parent)
    assert apply(tmp_path, "--bundle", next(tmp_path.glob("*.zip"))) == (["fallback project"], [])


def stage_as(release, tmp_path, start, playbook):
    """Write ``old.zip`` as a release without ``plugin_folder`` would."""
    flags = "--bundle-output-dir", str(tmp_path), "--ignore-warning", "plugin_path_undeclared"
    assert preflight(start, "stage", playbook, *flags).code == 0
    with zipfile.ZipFile(next(tmp_path.glob("*.zip"))) as bundle:
        entries = {name: bundle.read(name) for name in bundle.namelist()}
    plan, manifest = json.loads(entries["plan.json"]), json.loads(entries["manifest.json"])
    plan.pop("plugin_folder", None)
    project = next(it for it in (start, *start.parents) if (it / "preflight.yml").exists())
    plan["start"] = (Path(plan["start"]) / start.relative_to(project)).as_posix()
    for file in start.iterdir() if start != project else ():  # it also bundled files from here
        name, data = f"files/{plan['start']}/{file.name}", file.read_bytes()
        entry = {"sha256": sha256(data).hexdigest(), "size": len(data)}
        entries[name], manifest["files"][name] = data, manifest["files"]["plan.json"] | entry
    manifest["made_by"] = f"preflight-tui {release}"
    manifest["format_version"] = 3
    data = entries["plan.json"] = json.dumps(plan).encode()
    manifest["files"]["plan.json"] |= {"sha256": sha256(data).hexdigest(), "size": len(data)}
    entries["manifest.json"] = json.dumps(manifest).encode()
    with zipfile.ZipFile(tmp_path / "old.zip", "w") as bundle:
        for name, data in entries.items():
            bundle.writestr(name, data)


@pytest.mark.parametrize("release", ["0.5.0", "0.7.0"])
def test_bundle_of_an_earlier_release_runs_the_plugin_where_it_was_staged(tmp_path, room, release):
    stage_as(release, tmp_path, room, "site.yml")
    assert apply(tmp_path, "--bundle", "old.zip") == (["fallback room"], [])


# The content of each file that a call names, marked if its name arrived as a full path.
REPORTS = '" ".join("full:" * Path(x).is_absolute() + Path(x).read_text() for x in args.values())'


@pytest.mark.parametrize(
    ("release", "start", "calls", "slides"),
    [
        ("0.7.0", ".", [{"source": "a"}, {"src": "{{ 'b' }}"}], "a b"),
        ("0.7.0", ".", [{"source": "a", "slide": "b"}], "a b"),
        ("0.7.0", ".", [{"source": "top"}], "top"),
        ("0.7.0", ".", [{"source": "top"}, {"source": "a"}, {"source": "b"}], "full:top a b"),
        (
            "0.7.0",
            ".",
            [{"source": "a"}, {"source": "b"}, {"slide": "top"}],
            "full:a full:b top",
        ),
        ("0.7.0", "other", [{"source": "a"}, {"source": "c"}], "full:a c"),
        ("0.8.0", ".", [{"source": "a"}], "full:a"),
        ("0.5.0", ".", [{"source": "a"}], "full:a"),
    ],
)
def test_only_a_bundle_of_0_7_0_runs_the_plugin_where_its_params_open(
    tmp_path, release, start, calls, slides
):
    project = tmp_path / "project"
    files = {"preflight.yml": {}, "room/site.yml": {"tasks": tasks_of("cms", *calls)}}
    files |= {"top": "top", "room/a": "a", "room/b": "b", "other/c": "c"}
    create(project, files | plugin("cms", REPORTS))
    stage_as(release, tmp_path, project / start, str(project / "room/site.yml"))
    shutil.rmtree(project)
    assert apply(tmp_path, "--bundle", "old.zip")[0] == [f"fallback {slides}"]


@pytest.mark.parametrize(
    ("value", "schema", "is_refused"),
    [
        ("logo", {}, True),
        ([{"src": "logo"}], {}, True),
        ([{"src": "logo"}], {"format": "text"}, False),
        (["logo"], {"format": "controller-path"}, False),
        ([".", "site.yml", "preflight.yml", "link", "plugins"], {}, False),
    ],
)
def test_namesake_in_the_projects_folder_is_refused(room, value, schema, is_refused):
    files = {"room/site.yml": {"tasks": tasks_of("cms", {"slide": value})}, "link": ""}
    create(room.parent, files | plugin("cms", '"slide"', {"slide": schema}))
    (room / "link").symlink_to("../link")
    (room / "plugins").mkdir()
    outcome = preflight(room.parent, "apply", "room/site.yml")
    assert outcome.code == 2 * is_refused, outcome
    assert ("[plugin_path_undeclared]" in outcome.err) == is_refused


def test_bundle_ignores_a_namesake_in_the_current_folder(tmp_path, room):
    assert preflight(room, "stage", "site.yml", "--bundle-output-dir", str(tmp_path)).code == 0
    assert apply(room, "--bundle", next(tmp_path.glob("*.zip"))) == (["fallback project"], [])
