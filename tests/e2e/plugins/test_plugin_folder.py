"""A plugin has one process, in the project's folder, whichever release it was written for."""

import json
import shutil
import zipfile
from hashlib import sha256

import pytest

from tests.support.command import preflight
from tests.support.probe_plugin import events

# It reads optional settings, collects slides in several tasks, and publishes them in the last.
PLUGIN = """\
#!/usr/bin/env python3
import subprocess, tempfile
from pathlib import Path
from preflight_sdk import ApplyResult, CheckResult, serve
class Cms:
    name, version = "{name}", "1"
    params_schema = {{"type": "object", "properties": {properties}}}
    def start(self, ctx, info):
        settings = Path("cms.ini")
        self.slides = [settings.read_text() if settings.exists() else "fallback"]
    def check(self, ctx, args, handle):
        return CheckResult(True)
    def apply(self, ctx, args, handle):
        if "publish" in args:
            return ApplyResult(" ".join(self.slides))
        self.slides.append({slide})
        return ApplyResult()
serve(Cms)
"""
OPENS = 'Path(args["source"]).read_text()'
CONVERTS = 'subprocess.check_output(["cat", args["source"]], cwd=tempfile.gettempdir(), text=True)'
DECLARED = {"source": {"format": "controller-path"}, "theme_source": {"format": "text"}}


def create(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content if isinstance(content, str) else json.dumps(content))
        (folder / name).chmod(0o755)


def plugin(name, slide, properties=None):
    text = PLUGIN.format(name=name, slide=slide, properties=properties or {})
    return {f"plugins/preflight-plugin-{name}": text}


def tasks_of(name, *calls):
    return [{"module": name, "params": params} for params in (*calls, {"publish": True})]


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
    # Release 0.6.0 also found a source beside the playbook, and sent its full path.
    files |= plugin("v6", OPENS if room == "." else CONVERTS)
    tasks += tasks_of("v6", {"source": "slide"})
    # Release 0.7.0 added declared paths, and left text alone.
    files |= plugin("v7", f'{CONVERTS} + " " + args["theme_source"]', DECLARED)
    tasks += tasks_of("v7", {"source": "slide", "theme_source": "slide"})
    files |= {"preflight.yml": {}, "cms.ini": "settings", "media/logo": "logo"}
    files |= {f"{room}/slide": "welcome", f"{room}/site.yml": {"tasks": tasks}}
    create(tmp_path / "project", files)
    create(tmp_path / "elsewhere", dict.fromkeys(("cms.ini", "media/logo", "slide"), "wrong"))

    playlists, warnings = apply(tmp_path / start, tmp_path / "project" / room / "site.yml")
    assert playlists == ["settings logo", "settings welcome", "settings welcome slide"]
    has_full_path, has_namesake = room != ".", start == "elsewhere"
    assert warnings == ["plugin_path_undeclared"] * (has_full_path + has_namesake)


def test_undeclared_text_arrives_the_same_wherever_the_run_began(tmp_path):
    names = ("nowhere", "in-project", "in-room", "in-other")
    tasks = tasks_of("cms", *({"source": name} for name in names))
    files = {"preflight.yml": {}, "cms.ini": "settings", "room/site.yml": {"tasks": tasks}}
    files |= dict.fromkeys(("in-project", "room/in-room", "other/in-other"), "")
    create(tmp_path, files | plugin("cms", 'args["source"]'))
    for start in (".", "room", "other"):
        playlists, warnings = apply(tmp_path / start, tmp_path / "room/site.yml")
        assert playlists == [f"settings nowhere in-project {tmp_path}/room/in-room in-other"]
        only_here = ["source_in_current_folder"] if start == "other" else []
        assert warnings == ["plugin_path_undeclared", *only_here]


def test_project_behind_a_link_needs_no_full_path(tmp_path):
    files = {"preflight.yml": {}, "a": "", "site.yml": {"tasks": tasks_of("cms", {"source": "a"})}}
    create(tmp_path / "project", files | plugin("cms", 'args["source"]'))
    (tmp_path / "link").symlink_to("project")
    assert apply(tmp_path, "link/site.yml") == (["fallback a"], [])


@pytest.fixture
def room(tmp_path):
    """The folder of a playbook whose plugin opens ``logo``, which is also in the project's."""
    files = {"preflight.yml": {}, "logo": "project", "room/logo": "room"}
    files["room/site.yml"] = {"tasks": tasks_of("cms", {"slide": "logo"})}
    create(tmp_path / "project", files | plugin("cms", 'Path(args["slide"]).read_text()'))
    return tmp_path / "project/room"


@pytest.mark.tier("quick")
def test_worker_runs_the_plugin_in_the_projects_folder(room):
    hosts = [{"name": name, "transport": "local"} for name in "ab"]
    create(room.parent, {"preflight.yml": {"inventory": {"hosts": hosts}}})
    playlists, _ = apply(room, "site.yml", "-t", "all", "--processes", 2)
    assert playlists == ["fallback project"] * 2


def test_review_covers_the_file_in_the_projects_folder(room):
    assert preflight(room, "check", "site.yml", "--save", "review").code == 0
    (room.parent / "logo").write_text("edited")
    assert preflight(room, "apply", "--reviewed", "review").code == 3


def test_bundle_runs_the_plugin_in_its_copy_of_the_projects_folder(tmp_path, room):
    assert preflight(room, "stage", "site.yml", "--bundle-output-dir", str(tmp_path)).code == 0
    shutil.rmtree(room.parent)
    assert apply(tmp_path, "--bundle", next(tmp_path.glob("*.zip"))) == (["fallback project"], [])


def stage_as(release, tmp_path, start, playbook):
    """Write ``old.zip`` as a release without ``plugin_folder`` would."""
    assert preflight(start, "stage", playbook, "--bundle-output-dir", str(tmp_path)).code == 0
    with zipfile.ZipFile(next(tmp_path.glob("*.zip"))) as bundle:
        entries = {name: bundle.read(name) for name in bundle.namelist()}
    plan, manifest = json.loads(entries["plan.json"]), json.loads(entries["manifest.json"])
    plan.pop("plugin_folder", None)
    manifest["made_by"] = f"preflight-tui {release}"
    manifest["format_version"] = 3
    data = entries["plan.json"] = json.dumps(plan).encode()
    manifest["files"]["plan.json"] |= {"sha256": sha256(data).hexdigest(), "size": len(data)}
    entries["manifest.json"] = json.dumps(manifest).encode()
    with zipfile.ZipFile(tmp_path / "old.zip", "w") as bundle:
        for name, data in entries.items():
            bundle.writestr(name, data)


@pytest.mark.tier("quick")
@pytest.mark.parametrize("release", ["0.5.0", "0.7.0"])
def test_bundle_of_an_earlier_release_runs_the_plugin_where_it_was_staged(tmp_path, room, release):
    stage_as(release, tmp_path, room, "site.yml")
    assert apply(tmp_path, "--bundle", "old.zip") == (["fallback room"], [])


@pytest.mark.tier("quick")
def test_plugin_is_inspected_in_the_projects_folder(room):
    path = room.parent / "plugins/preflight-plugin-cms"
    path.write_text(path.read_text().replace('"cms", "1"', '"cms", Path("logo").read_text()'))
    assert (
        '"version": "project"' in preflight(room, "plugin", "info", "cms", "--output", "json").out
    )


# The content of each file that a call names, marked if its name arrived as a full path.
REPORTS = '" ".join("full:" * Path(x).is_absolute() + Path(x).read_text() for x in args.values())'


@pytest.mark.tier("full")
@pytest.mark.tier("ci", release="0.5.0")
@pytest.mark.tier("ci", calls=[{"source": "a"}, {"src": "{{ 'b' }}"}])
@pytest.mark.tier("ci", slides="full:a full:b top")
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
    ("value", "schema", "warns"),
    [
        ("logo", {}, True),
        ([{"src": "logo"}], {}, True),
        ([{"src": "logo"}], {"format": "text"}, False),
        (["logo"], {"format": "controller-path"}, False),
        ([".", "site.yml", "preflight.yml", "link"], {}, False),
    ],
)
def test_namesake_in_the_current_folder_is_pointed_out(room, value, schema, warns):
    files = {"room/site.yml": {"tasks": tasks_of("cms", {"slide": value})}, "link": ""}
    create(room.parent, files | plugin("cms", '"slide"', {"slide": schema}))
    (room / "link").symlink_to("../link")
    assert apply(room, "site.yml")[1] == ["plugin_path_undeclared"] * warns


def test_bundle_ignores_a_namesake_in_the_current_folder(tmp_path, room):
    assert preflight(room, "stage", "site.yml", "--bundle-output-dir", str(tmp_path)).code == 0
    assert apply(room, "--bundle", next(tmp_path.glob("*.zip"))) == (["fallback project"], [])
