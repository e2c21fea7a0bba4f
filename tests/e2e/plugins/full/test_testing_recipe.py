"""The manual's command gives a plugin's tests the SDK and the declared dependencies."""

import os
import shutil
import subprocess
import sys
from importlib.metadata import distribution
from pathlib import Path

import pytest

from tests.support.pages import blocks
from tests.support.stub_programs import write_program
from tests.support.wheels import build_wheel, write_plugin

TEST = """
from preflight_sdk.testing import load
def test_it(): assert load("preflight-plugin-cms").greeting.TEXT == "hello"
"""


def repack(name, folder, requires=()):
    package = distribution(name)
    paths = [path for path in package.files if path.name.endswith((".py", "entry_points.txt"))]
    files = {str(path): path.read_text("utf-8") for path in paths}
    build_wheel(folder, name, files, version=package.version, requires=requires)


@pytest.mark.skipif(not shutil.which("uv"), reason="uv is not installed")
def test_plugin_under_test_can_import_its_dependency(tmp_path):
    wheels, plugins = tmp_path / "wheels", tmp_path / "plugins"
    needed = ["iniconfig", "packaging", "pluggy", "pygments"]
    for name in needed:
        repack(name, wheels)
    repack("pytest", wheels, needed)
    build_wheel(wheels, "greeting", {"greeting.py": "TEXT = 'hello'"})
    block = '# /// script\n# dependencies = ["greeting"]\n# ///'
    plugin = write_plugin(plugins, "cms", "''", "import greeting", block)
    plugin.write_text(plugin.read_text().replace("serve(Plugin)", ""))
    (plugins / "test_cms.py").write_text(TEST)
    (tmp_path / "preflight.yml").write_text("{}")
    (tmp_path / "uv.toml").write_text('no-index = true\nfind-links = ["wheels"]')
    write_program(tmp_path / "bin/preflight", f'exec "{sys.executable}" -m preflight_tui "$@"')
    env = {
        "HOME": str(tmp_path),
        "PATH": f"{tmp_path}/bin:{os.environ['PATH']}",
        "UV_CONFIG_FILE": str(tmp_path / "uv.toml"),
        "UV_PYTHON": str(Path(sys.executable).resolve()),  # without our environment's packages
    }
    (command,) = (text for text in blocks("docs/plugins/verify.md", "sh") if "uv run" in text)
    done = subprocess.run(
        ["sh", "-c", command], cwd=plugins, env=env, capture_output=True, text=True, check=False
    )
    assert "1 passed" in done.stdout, done.stdout + done.stderr
