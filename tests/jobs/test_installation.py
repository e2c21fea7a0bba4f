"""What users install works: the wheel, outside the checkout, with unpinned dependencies.

It runs on the system's Python, as it does for a user who has no other.
"""

import shlex
import subprocess

from tests.support.isolation import with_package_registry
from tests.support.jobs import JOBS, needs_sandbox, run_job
from tests.support.preloaded import ROOT

pytestmark = needs_sandbox


def test_installed_wheel_runs_the_demo_a_login_a_plugin_and_a_cancel(tmp_path_factory, tmp_path):
    folder = tmp_path_factory.mktemp("installation")

    def uv(*args):
        """Outside the checkout, uv does not see the project's pinned versions."""
        subprocess.run(with_package_registry(["uv", "--quiet", *args]), cwd=folder, check=True)

    uv("build", "--wheel", "--out-dir", folder, ROOT)
    (wheel,) = folder.glob("*.whl")
    uv("venv", "--python", "/usr/bin/python3", "venv")  # older than the Python of the other tests
    uv("pip", "install", "--python", "venv", "--upgrade", wheel)

    command = shlex.quote(str(folder / "venv/bin/preflight"))
    run_job(JOBS / "installation", tmp_path, [folder], command)
