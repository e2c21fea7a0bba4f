"""What ``status`` and ``watch`` say about the machines that a rollout has not changed."""

import json
import shutil

import pytest

from tests.support.site import Site, sh

PAGE = {"name": "Page", "file": {"dest": "{{ target.name }}", "content": "{{ page }}"}}
SCREEN = {"name": "Screen", **sh("test ! -e black-{{ target.name }}")}
LOADS = {"name": "Loads", **sh("test {{ page }} != typo")}


class Screens(Site):
    def show(self, page, health=(SCREEN, LOADS)):
        rollout = {"waves": [1, "rest"], "soak": 0}
        self.playbook(PAGE, health=health, vars={"page": page}, targets=["all"], rollout=rollout)

    def verdicts(self):
        rows = json.loads(self.run("status", "--output", "json"))
        return [row["health"]["verdict"] for row in rows]

    def watched(self, code=1):
        report = json.loads(self.run("watch", "--output", "json", code=code).splitlines()[0])
        return [target["status"] for target in report["targets"]]


@pytest.fixture
def site(tmp_path):
    site = Screens(tmp_path)
    site.targets(*"abc")
    site.show("home")
    site.apply()
    return site


def test_a_new_watcher_reports_a_fault_although_the_machine_has_drifted(site):
    shutil.rmtree(site.folder / ".preflight")
    site.write("b", "edited by hand")
    site.write("black-b", "")
    assert site.watched() == ["ok", "unhealthy", "ok"]
