"""``preflight changes``, after real applies to local targets."""

import json
import subprocess

import pytest

from tests.support.command import HEADLESS, environment, preflight

PLAYBOOK = """\
name: Site
targets: all
tasks:
  - name: =Write the page
    file: {dest: "page-{{ target.name }}.html", content: "{{ vars.text }}"}
"""


def write_inventory(project, *names, **config):
    hosts = [{"name": name, "transport": "local", "groups": ["hall"]} for name in names]
    config |= {"inventory": {"hosts": hosts, "groups": {"hall": {}}}, "settings": {"keep_runs": 1}}
    (project / "preflight.yml").write_text(json.dumps(config))


@pytest.fixture
def project(tmp_path):
    write_inventory(tmp_path, "lobby", "cafe")
    (tmp_path / "site.yml").write_text(PLAYBOOK)
    return tmp_path


def rows(project, *args):
    done = preflight(project, "changes", *args, "--output", "json")
    found = json.loads(done.out)
    unknown = any(row["outcome"] == "unknown" for row in found)
    assert done.code == 0
    assert done.err.endswith("are missing: add --refresh\n") if unknown else done.err == ""
    return found


def runs(project, *args):
    return list(dict.fromkeys(row["run"] for row in rows(project, *args)))


@pytest.mark.parametrize("error", ["ModuleNotFoundError", "ImportError"])
def test_python_without_sqlite_still_finishes_an_apply(project, tmp_path_factory, error):
    """The second error means that the module is there, but the library that it loads is not."""
    modules = tmp_path_factory.mktemp("modules")
    (modules / "_sqlite3.py").write_text(f"raise {error}('cannot load SQLite')")
    env = environment(project, PYTHONPATH=str(modules))

    def run(*args):
        return subprocess.run(
            [HEADLESS, *args], cwd=project, env=env, capture_output=True, text=True, timeout=120
        )

    applied, listed = run("apply", "site.yml", "-etext=one"), run("changes")
    assert (applied.returncode, "state_not_kept" in applied.stdout) == (0, True), applied
    assert (listed.returncode, "no module sqlite3" in listed.stderr) == (2, True), listed
    assert len(runs(project)) == 1  # the record waited for a Python that has SQLite
