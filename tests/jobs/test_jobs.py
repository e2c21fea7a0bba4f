"""Ordinary jobs: small projects that must work with the default settings.

Each folder in ``projects/`` is a project as a user would write it, with a script ``job.sh`` that
applies the project and tests the effect. CONTRIBUTING.md explains how to add one.
"""

import os

import pytest

from tests.support.jobs import JOBS, needs_sandbox, run_job
from tests.support.releases import Release

pytestmark = needs_sandbox


@pytest.fixture(scope="session")
def product(tmp_path_factory):
    """Return the command of an earlier release, if one is under test, and its folders."""
    version = os.environ.get("PREFLIGHT_JOBS_RELEASE")
    if not version:
        return None, []
    root = tmp_path_factory.mktemp("release")
    return Release(version, root).shell_command, [root]


# These jobs on systemd are slow, and are next to no refusal.
@pytest.mark.full_for("systemd-cron-runs-jobs", "systemd-group-reads-the-journal")
@pytest.mark.full_for("systemd-service-mount-from-fstab", "systemd-service-nginx-reload")
@pytest.mark.full_for("systemd-service-of-a-user", "systemd-service-template-instances")
@pytest.mark.full_for("systemd-service-timer", "systemd-service-with-helper")
@pytest.mark.full_for("systemd-service-crash-variants", "systemd-service-exits-cleanly")
@pytest.mark.full_for("systemd-service-recovers-by-itself")
@pytest.mark.full_for("systemd-service-crash-stays-on-canary")
@pytest.mark.parametrize("name", sorted(job.name for job in (JOBS / "projects").iterdir()))
def test_job(name, product, tmp_path):
    command, folders = product
    run_job(JOBS / "projects" / name, tmp_path, folders, command)
