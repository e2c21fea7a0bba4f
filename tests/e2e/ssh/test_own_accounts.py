"""Colleagues log in with their own accounts, on machines that have a /var/lib of their own.

The everyday case is the job ``team-own-accounts``. The scripts in ``own_accounts/`` run in its
project.
"""

import shlex
import shutil
import sys
from pathlib import Path

import pytest

from tests.support.jobs import JOBS, needs_sandbox, run_job
from tests.support.releases import Release

pytestmark = [
    needs_sandbox,
    pytest.mark.xdist_group("own-accounts"),  # compile the release once
]

SCRIPTS = Path(__file__).with_name("own_accounts")
COUNT_ROUND_TRIPS = """
import sys
from preflight.run.task import check_batching
from preflight.targets.ssh.shell import RemoteShell
from preflight_tui.command.main import run

check_batching._TIMEOUT_S = check_batching._PREPARE_S = None
calls = []
for name in "run", "open":
    method = getattr(RemoteShell, name)
    setattr(RemoteShell, name, lambda *a, method=method, **k: calls.append(1) or method(*a, **k))
assert run(["apply", sys.argv[1], "--no-ui"]) == 0
print(len(calls))
"""


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    root = tmp_path_factory.mktemp("release")
    return Release("0.18.0", root), root


@pytest.mark.full_for("merge", "halt", "halt-of_0_18", "bundle", "cost")
@pytest.mark.parametrize(
    "name", ["upgrade", "lock", "merge", "halt", "halt-of_0_18", "bundle", "cost"]
)
def test_accounts_share_their_tracking_files(name, release, tmp_path_factory):
    old, root = release
    run_script(name, old, root, tmp_path_factory, bytecode="/run/bytecode")


def run_script(name, old, root, tmp_path_factory, bytecode=""):
    """Run a script in which the command ``old`` is the release that is unpacked in ``root``.

    Without a folder for ``bytecode``, the release uses what it has compiled outside the sandbox.
    """
    job = tmp_path_factory.mktemp("job")
    shutil.copytree(JOBS / "projects" / "team-own-accounts", job, dirs_exist_ok=True)
    (job / "count.py").write_text(COUNT_ROUND_TRIPS)
    lines = [
        f"NAME={name} PYTHON={shlex.quote(sys.executable)} OLD_PATH={shlex.quote(old.path)}",
        f'old() {{ PYTHONPYCACHEPREFIX={bytecode} {old.shell_command} "$@"; }}',
        *((SCRIPTS / f"{script}.sh").read_text() for script in ("start", name.partition("-")[0])),
    ]
    (job / "job.sh").write_text("\n".join(lines))
    run_job(job, tmp_path_factory.mktemp("scratch"), [root, job])
