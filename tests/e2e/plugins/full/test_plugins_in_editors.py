"""The expensive tests of ``../test_plugins_in_editors.py``."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from jsonschema import Draft7Validator

from tests.e2e.plugins.test_plugins_in_editors import PARAMS, assert_has_the_whole_sdk, write_plugin
from tests.support.command import preflight
from tests.support.isolation import with_package_registry
from tests.support.pages import ROOT


@pytest.fixture(scope="module")
def validator(tmp_path_factory):
    folder = tmp_path_factory.mktemp("project")
    write_plugin(folder, "note", PARAMS)
    write_plugin(folder, "timezone", PARAMS)
    write_plugin(folder, "loose", {**PARAMS, "additionalProperties": True})
    printed = preflight(folder, "schema", "playbook", "--plugins")
    assert (printed.code, printed.err) == (0, "")
    assert "where it goes" in printed.out
    Draft7Validator.check_schema(schema := json.loads(printed.out))
    return Draft7Validator(schema)


@pytest.mark.parametrize(
    ("params", "is_valid"),
    [
        ({"level": 3, "loud": True, "pair": [{}, 1], "env": {"A": 1}}, True),
        ({"path": "{{ p }}", "level": "{{ n }}", "loud": "secret:x", "tree": "{{ t }}"}, True),
        ({"tree": {"kids": ["{{ kid }}", {"kids": "{{ kids }}"}]}}, True),
        ({"level": "3", "loud": "true"}, True),
        ({"levle": 3}, False),
        ({"level": 10}, False),
        ({"level": "min"}, False),
        ({"tree": {"kids": [{"kdis": []}]}}, False),
    ],
)
def test_validator_judges_the_params_of_a_plugin(validator, params, is_valid):
    params = {"path": "/a", **params}
    for section in ("tasks", "health"):
        assert validator.is_valid({section: [{"module": "note", "params": params}]}) == is_valid
    for name in ("loose", "unknown"):
        assert validator.is_valid({"tasks": [{"module": name, "params": params}]})


def test_required_params_cannot_be_left_out(validator):
    assert not validator.is_valid({"tasks": [{"module": "note"}]})


@pytest.mark.parametrize("name", ["zzyzx", "timezone"])
def test_help_leads_to_plugin_info_without_starting_the_plugin(tmp_path, name):
    (tmp_path / "preflight.yml").touch()
    before = preflight(tmp_path, "help", name)
    write_plugin(tmp_path, name, PARAMS)
    after = preflight(tmp_path, "help", name)
    hint = f"{name} is a plugin. See its params: preflight plugin info {name}\n"
    assert (after.code, after.out) == (0, before.out + hint)
    assert not (tmp_path / "started").exists()


@pytest.mark.skipif(not shutil.which("uv"), reason="uv is not installed")
def test_type_checkers_understand_an_installed_sdk(tmp_path, monkeypatch):
    def run(*argv):
        return subprocess.run(argv, cwd=tmp_path, capture_output=True, text=True, check=False)

    tools = Path(sys.executable).parent
    if not (tools / "pyright").exists() or not (tools / "mypy").exists():
        pytest.skip("pyright or mypy is not installed")
    install = ["uv", "pip", "install", "--no-deps", "--python", sys.executable, "--target", "site"]
    installed = run(*with_package_registry([*install, str(ROOT)]))
    assert installed.returncode == 0, installed.stderr
    offered = tmp_path / "site/preflight_sdk/offered"
    assert_has_the_whole_sdk(offered)

    (tmp_path / "preflight.yml").touch()
    assert preflight(tmp_path, "plugin", "new", "note").code == 0
    good = (tmp_path / "plugins/preflight-plugin-note").read_text()
    (tmp_path / "good.py").write_text(good)
    (tmp_path / "bad.py").write_text(good.replace("put_file", "put_flie") + "import preflight\n")
    assert run(sys.executable, "-m", "venv", "--without-pip", "bare").returncode == 0
    python = str(tmp_path / "bare/bin/python")
    (tmp_path / "pyrightconfig.json").write_text(json.dumps({"extraPaths": [str(offered)]}))
    (tmp_path / "mypy.ini").write_text(f"[mypy]\nmypy_path = {offered}\n")
    monkeypatch.delenv("PYTHONPATH", raising=False)
    for checker, flag in (("pyright", "--pythonpath"), ("mypy", "--python-executable")):
        out = run(tools / checker, flag, python, "good.py", "bad.py").stdout
        errors = [line for line in out.splitlines() if " error: " in line]
        assert ["bad.py" in line for line in errors] == [True, True], out
        assert '"preflight"' in "".join(errors)
        assert "put_flie" in "".join(errors)
