"""The expensive tests of ``../test_on_change.py``."""

from __future__ import annotations

from pathlib import Path

from tests.e2e.state.test_on_change import ACTION, CONFIGURE, NOT_RUN, PLAYBOOK, RESTART, take_log
from tests.e2e.state.test_on_change import site as site
from tests.support.command import preflight
from tests.support.site import Site, sh


def test_handlers_run_in_worker_processes(site: Path) -> None:
    hosts = ", ".join(f"{{name: t{n}, transport: local}}" for n in range(3))
    config = f"vars: {{folder: {site}}}\ninventory: {{hosts: [{hosts}]}}\n"
    (site / "preflight.yml").write_text(config, encoding="utf-8")
    (site / "site.yml").write_text(
        PLAYBOOK.replace("/conf", "/{{ target.name }}"), encoding="utf-8"
    )
    for expected in (3, 0):
        assert preflight(site, "apply", "site.yml", "--processes", "2").code == 0
        assert take_log(site).count("told") == expected


def test_tags_cause_a_warning_only_for_handlers_whose_condition_may_hold(tmp_path: Path) -> None:
    site = Site(tmp_path)
    site.write("actions/again/action.yml", ACTION)
    action = {"uses": "again", "with": {"log": "log"}, "on_change": "conf", "tags": "late"}
    loop = {"for_each": [1, 2]}
    handlers = {
        "off-variable": RESTART | {"when": "not testing"},
        "off-fact": RESTART | {"when": "facts.os.family == 'windows'"},
        "off-ansible": RESTART | {"when": "ansible_system == 'Win32NT'"},
        "off-action": action | {"when": "not testing"},
        "off-items": RESTART | loop | {"when": "item > 2"},
        "on-variable": RESTART | {"when": "testing"},
        "on-fact": RESTART | {"when": "ansible_system is defined"},
        "on-item": RESTART | loop | {"when": "item > 1"},
        "on-result": RESTART | {"when": "probe is not skipped"},
    }
    probe = sh("true") | {"register": "probe", "tags": "late"}
    tasks = [task | {"name": name} for name, task in handlers.items()]
    site.playbook(CONFIGURE, probe, *tasks, vars={"testing": True})
    for command in ("check", "apply", "check", "apply"):
        output = site.run(command, "site.yml", "--skip-tags", "late")
        assert output.count(NOT_RUN) == 1
        assert "tasks 'on-variable', 'on-fact', 'on-item' and 1 more: pending" in output
