"""The expensive tests of ``../test_plugin_own_files.py``."""

import json
import re
import shutil

import pytest

from tests.e2e.plugins.test_plugin_own_files import FILES, edit
from tests.e2e.plugins.test_plugin_own_files import project as project
from tests.support.command import preflight
from tests.support.probe_plugin import probe, run, write


def reviewed(project):
    return preflight(project, "apply", "--reviewed", "review.json")


@pytest.mark.parametrize("name", ["late.py", "optional.py", "preflight-plugin-probe.files/new"])
def test_review_and_pin_refuse_a_changed_file(project, name):
    assert run(project, "check", "--save", "review.json").code == 0
    assert preflight(project, "plugin", "lock").code == 0
    edit(project, name)
    refused = run(project)
    assert (refused.code, f"{name} does not match plugins.lock" in refused.err) == (2, True)
    (project / "plugins.lock").unlink()
    assert "not-as-reviewed" in reviewed(project).out
    assert not (project / "applied").exists()


def test_other_files_and_bytecode_do_not_count(project):
    assert preflight(project, "plugin", "lock").code == 0
    assert run(project, "check", "--save", "review.json").code == 0
    for name in ("test_probe.py", "package/__pycache__/other.pyc", "package/.DS_Store"):
        edit(project, name)
    outcome = reviewed(project)
    assert (outcome.code, "warning" in outcome.out) == (0, False), outcome
    assert (project / "applied").exists()
    (project / "plugins.lock").unlink()
    assert '"sources"' not in preflight(project, "status", "--output", "json").out
    edit(project, "package/inner.py")
    assert '"sources"' in preflight(project, "status", "--output", "json").out


def test_earlier_reviews_and_pins_apply_with_a_warning(project):
    shutil.rmtree(project / "plugins")
    write(project, *json.loads((project / "site.yml").read_text())["tasks"])
    plugin = project / "plugins/preflight-plugin-probe"
    plugin.write_text(plugin.read_text().replace("serve(Probe)", f"{FILES['late.py']}serve(Probe)"))
    assert preflight(project, "plugin", "lock").code == 0
    assert run(project, "check", "--save", "review.json").code == 0
    review = project / "review.json"
    review.write_text(re.sub(r"\.v11\b", ".v3", review.read_text()))  # as written before
    edit(project, "optional.py")
    outcome = reviewed(project)
    assert outcome.code == 0, outcome
    assert "run check --save again" in outcome.out
    assert "does not pin optional.py" in outcome.out
    assert (project / "applied").exists()


def test_cached_schema_follows_a_module(project):
    closed = {"type": "object", "additionalProperties": False}
    (project / "plugins/helper.py").write_text(f"SCHEMA = {closed}")
    assert preflight(project, "plugin", "list").code == 0
    assert run(project).code == 2
    (project / "plugins/helper.py").write_text("SCHEMA = None")
    assert run(project).code == 0


def test_pinned_plugin_finds_its_files_beside_itself(tmp_path):
    (tmp_path / "preflight.yml").write_text("project: own\n")
    write(tmp_path, probe(apply="ApplyResult(open(__file__ + '.files/word').read())"))
    (tmp_path / "plugins/preflight-plugin-probe.files").mkdir()
    (tmp_path / "plugins/preflight-plugin-probe.files/word").write_text("found")
    assert preflight(tmp_path, "plugin", "lock").code == 0
    assert run(tmp_path).code == 0
