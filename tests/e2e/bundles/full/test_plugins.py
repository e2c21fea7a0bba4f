"""The expensive tests of ``../test_plugins.py``."""

import shutil
import subprocess

import pytest

from tests.e2e.bundles.test_plugins import apply_alone, bundle, plugin_files, stage
from tests.e2e.bundles.test_plugins import project as project
from tests.support.become_fixtures import BecomeSandbox, become_skip_reason
from tests.support.command import environment
from tests.support.wheels import build_wheel, script_block, write_plugin


def test_imported_modules_and_own_files_are_bundled(project):
    plugins = project / "plugins"
    for name, text in {
        "util.py": "def text():\n    from words import inner\n    return inner.TEXT",
        "words/__init__.py": "",
        "words/inner.py": "TEXT = 'hello '",
        "preflight-plugin-cms.files/name": "lobby",
        "test_cms.py": "",
        "json/token": "not a package",
    }.items():
        (plugins / name).parent.mkdir(exist_ok=True)
        (plugins / name).write_text(text)
    message = "util.text() + open(__file__ + '.files/name').read()"
    write_plugin(plugins, "cms", message, "import json, util")
    assert stage(project, "here").err == ""
    own = {"preflight-plugin-cms", "preflight-plugin-cms.files/name", "util.py"}
    expected = {*own, "words/__init__.py", "words/inner.py"}
    assert set(plugin_files(project)) == {f"cms/{name}" for name in expected}
    assert "hello lobby" in apply_alone(project).out


@pytest.mark.skipif(bool(become_skip_reason()), reason=become_skip_reason() or "-")
def test_python_plugin_runs_from_a_noexec_home(project):
    (project / "plugins/util.py").write_text("TEXT = 'hello lobby'")
    write_plugin(project / "plugins", "cms", "util.TEXT", "import util")
    assert stage(project, "here").code == 0
    sandbox = BecomeSandbox(project.parent, "free")  # its home is in /tmp, mounted with noexec
    path = shutil.copy(bundle(project), sandbox.folder)
    outcome = sandbox.run("apply", "--bundle", path, "-t", "here", "-v")
    assert (outcome.code, "hello lobby" in outcome.out) == (0, True), outcome


def test_dependencies_are_bundled_reproducibly(project):
    scripts = "[console_scripts]\nmuseum = museum:main\n"
    files = {
        "museum.py": "from inner import TEXT",
        "museum-1.0.dist-info/entry_points.txt": scripts,
    }
    build_wheel(project / "wheels", "museum", files, requires=["inner"])
    build_wheel(project / "wheels", "inner", {"lib/inner.py": "TEXT = 'deep'", "inner.pth": "lib"})
    block = script_block(["museum"])
    write_plugin(project / "plugins", "cms", "museum.TEXT", "import museum", block)
    assert stage(project, "here").err == ""
    first = bundle(project).read_bytes()
    lock = ["uv", "lock", "--script", "plugins/preflight-plugin-cms"]
    subprocess.run(lock, cwd=project, env=environment(project), check=True, capture_output=True)
    assert stage(project, "here").err == ""
    assert bundle(project).read_bytes() == first
    assert not any(b"/bin/python" in data for data in plugin_files(project).values())
    assert "deep" in apply_alone(project).out
