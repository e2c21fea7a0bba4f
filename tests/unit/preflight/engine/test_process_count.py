"""The rule for the number of processes."""

import json
import os

import pytest

from preflight.engine.preparation import prepare
from preflight.engine.process_count import process_count
from preflight.request import Request
from tests.support import forced_workers

pytestmark = pytest.mark.skipif(forced_workers.VARIABLE in os.environ, reason="workers are forced")

DOWNLOAD = {"url": "http://127.0.0.1/film", "dest": "/srv/film"}


@pytest.fixture
def count(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))

    def count(targets=50, tasks=20, cores=8, *, more=(), project=None, may_choose=True, **request):
        monkeypatch.setattr("preflight.system.cores.usable_cores", lambda: cores)
        hosts = [{"name": f"pc{n}", "address": "127.0.0.1"} for n in range(targets)]
        config = {"inventory": {"hosts": hosts}, "settings": project or {}}
        folders = [{"directory": {"path": f"/srv/{n}"}, "tags": [f"t{n}"]} for n in range(tasks)]
        (tmp_path / "preflight.yml").write_text(json.dumps(config))
        (tmp_path / "site.yml").write_text(json.dumps({"tasks": [*folders, *more]}))
        prepared = prepare(Request(playbook=tmp_path / "site.yml", **request))
        return process_count(prepared, may_choose=may_choose)

    return count


@pytest.mark.parametrize(
    ("targets", "tasks", "cores", "expected"),
    [
        (49, 20, 8, 1),
        (50, 20, 2, 2),
        (50, 20, 1, 1),
        (100, 20, 8, 4),
        (100, 20, 3, 3),
        (100, 50, 64, 8),
        (1, 1000, 8, 1),
    ],
)
def test_a_worker_for_every_500_tasks_up_to_the_cores(count, targets, tasks, cores, expected):
    assert count(targets, tasks, cores) == expected


def test_a_given_number_decides(count):
    assert count(settings={"processes": 1}) == 1
    assert count(project={"processes": 1}) == 1
    assert count(4, 1, 1, project={"processes": 2}, settings={"processes": 3}) == 3


def test_the_api_and_a_cluster_keep_their_default(count):
    assert count(may_choose=False) == 1
    assert count(cluster="tcp://127.0.0.1:1") == 1


def test_only_work_that_can_run_at_once_counts(count):
    assert count(skip_tags=["t0"]) == 1
    assert count(settings={"concurrency": 1}) == 1


def test_what_targets_share_keeps_them_in_one_process(count, tmp_path):
    assert count(settings={"bandwidth_limit": 1000, "processes": 2}) == 1
    assert count(trace_wire=tmp_path / "wire") == 1
    assert count(more=[{"download": DOWNLOAD}]) == 2
    assert count(more=[{"download": {**DOWNLOAD, "via": "controller"}}]) == 1
    assert count(more=[{"archive": {"src": "player.zip", "dest": "/opt/player"}}]) == 1


@pytest.mark.parametrize(
    ("when", "expected"),
    [("target.name == 'other'", 2), ("target.name == 'pc7'", 1), ("facts.os.name == 'x'", 1)],
)
def test_shared_work_counts_only_if_it_may_run(count, when, expected):
    archive = {"archive": {"src": "player.zip", "dest": "/opt/player"}, "when": when}
    assert count(more=[archive]) == expected


@pytest.mark.parametrize("system", ["linux", "windows"])
def test_a_browser_and_an_app_from_a_folder_get_workers(count, system):
    page = {"username": "kiosk", "url": "http://127.0.0.1/"}
    assert count(cores=2, more=[{"uses": f"preflight/{system}-browser", "with": page}]) == 2
    for build, expected in (("build", 2), ("build.zip", 1)):
        app = {"name": "show", "username": "kiosk", "command": "show", "build": build}
        assert count(cores=2, more=[{"uses": f"preflight/{system}-app", "with": app}]) == expected


@pytest.mark.parametrize(("host", "expected"), [("127.0.0.1", 1), ("other", 2)])
def test_match_exec_keeps_its_targets_in_one_process(count, tmp_path, host, expected):
    (tmp_path / ".ssh").mkdir()
    (tmp_path / ".ssh/config").write_text(f'Match host {host} exec "true {tmp_path}"\n  Port 2\n')
    assert count() == expected


@pytest.mark.parametrize(("dependencies", "expected"), [(["requests"], 1), ([], 2)])
def test_one_process_installs_the_dependencies_of_a_plugin(count, tmp_path, dependencies, expected):
    plugin = tmp_path / "plugins/preflight-plugin-cms"
    plugin.parent.mkdir()
    header = f"# /// script\n# dependencies = {dependencies}\n# ///\n"
    plugin.write_text(f"#!/usr/bin/env python3\n{header}")
    plugin.chmod(0o755)
    assert count(more=[{"module": "cms"}]) == expected
