"""A kiosk keeps the timetable and the logins that 0.12.0 gave it, byte for byte.

Commit 9313b7d rendered both from the playbook beside them. Never regenerate them.
"""

import shutil
from pathlib import Path

import pytest

from preflight.engine.preparation import prepare
from preflight.plan.offline import OfflineRenderer
from preflight.request import Request

STORED = Path(__file__).with_name("kiosk_9313b7d")


def rendered(project, name):
    (plan,) = prepare(Request(playbook=project / "site.yml")).plans
    path, renderer = f"/etc/preflight/kiosk/{name}", OfflineRenderer(plan.vars)
    task = next(task for task in plan.tasks if task.params.get("dest") == path)
    return renderer.value(task.params["content"], renderer.scopes.of(task)).value


@pytest.mark.parametrize("name", ["timetable", "logins.json"])
def test_file_needs_no_change(tmp_path, name):
    project = shutil.copytree(STORED, tmp_path / "project")
    assert rendered(project, name) == (STORED / name).read_text()
