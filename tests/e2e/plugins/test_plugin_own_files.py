"""Reviews, pins, the status and cached schemas cover the files that belong to a plugin."""

import pytest

from preflight.bundles.manifest import this_machine
from tests.support.command import preflight
from tests.support.probe_plugin import probe, run, write

FILES = {
    "helper.py": "from package import inner\nSCHEMA = None\n",
    "package/__init__.py": "",
    "package/inner.py": "import importlib\nimportlib.import_module('late')\n",
    "late.py": "try:\n    import optional\nexcept ImportError:\n    pass\n",
    "preflight-plugin-probe.files/table.csv": "a,b\n",
}


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
    (tmp_path / "preflight.yml").write_text("project: own\n")
    task = probe(apply="ApplyResult(str(open('applied', 'w').close()))")
    write(tmp_path, task, declarations="from helper import SCHEMA as params_schema")
    for name, text in FILES.items():
        (tmp_path / "plugins" / name).parent.mkdir(exist_ok=True)
        (tmp_path / "plugins" / name).write_text(text)
    return tmp_path


def edit(project, name):
    with (project / "plugins" / name).open("a") as file:
        file.write("# edited\n")


def test_pin_covers_the_files_of_a_platform_build(project):
    here = this_machine()
    folder = f"{here.os}-{here.arch}"
    (project / "plugins").rename(project / folder)
    (project / "plugins").mkdir()
    (project / folder).rename(project / "plugins" / folder)
    assert preflight(project, "plugin", "lock").code == 0
    assert run(project, "check").code == 0
    edit(project, f"{folder}/late.py")
    refused = run(project)
    assert (refused.code, "late.py does not match plugins.lock" in refused.err) == (2, True)
    assert not (project / "applied").exists()
