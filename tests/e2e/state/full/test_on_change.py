"""The expensive tests of ``../test_on_change.py``."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.e2e.state.test_on_change import CONFIGURE, NOT_RUN, RESTART
from tests.support.command import preflight
from tests.support.site import Site, sh

ACTION = """\
inputs: {log: {type: path}}
tasks:
  - name: stop
    shell: {cmd: sh, args: [-c, "echo stop >>{{ log }}"]}
  - name: start
    shell: {cmd: sh, args: [-c, "echo start >>{{ log }}"]}
"""
PLAYBOOK = """\
vars: {word: hi, needed: ""}
tasks:
  - name: Set it up
    id: conf
    file: {dest: "{{ folder }}/conf", content: "{{ word }}"}
  - name: Something else
    shell: {cmd: ls, args: ["{{ needed }}"]}
    when: needed != ''
  - name: Begin anew
    on_change: [conf]
    uses: again
    with: {log: "{{ folder }}/log"}
  - name: Tell
    on_change: [Begin anew]
    shell: {cmd: sh, args: [-c, "echo told >>{{ folder }}/log"]}
"""
ALL = ["stop", "start", "told"]


@pytest.fixture
def site(tmp_path: Path) -> Path:
    (tmp_path / "actions" / "again").mkdir(parents=True)
    (tmp_path / "actions" / "again" / "action.yml").write_text(ACTION, encoding="utf-8")
    (tmp_path / "site.yml").write_text(PLAYBOOK, encoding="utf-8")
    (tmp_path / "preflight.yml").write_text(f"vars: {{folder: {tmp_path}}}\n", encoding="utf-8")
    return tmp_path


def take_log(site: Path) -> list[str]:
    """Return the handlers' log and clear it."""
    log = site / "log"
    lines = log.read_text(encoding="utf-8").split() if log.exists() else []
    log.unlink(missing_ok=True)
    return lines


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


def test_handler_runs_only_after_a_change(site: Path) -> None:
    assert preflight(site, "apply", "site.yml").code == 0
    assert take_log(site) == ALL
    again = preflight(site, "apply", "site.yml")
    assert take_log(site) == []
    assert "Tell skipped nothing-changed" in again.out
    assert "changed" not in again.out.splitlines()[-1]
    assert preflight(site, "apply", "site.yml", "-e", "word=ho").code == 0
    assert take_log(site) == ALL


@pytest.mark.parametrize("then", [("apply", "site.yml"), ("retry",)])
def test_handler_blocked_by_a_failure_runs_in_the_next_run(
    site: Path, then: tuple[str, ...]
) -> None:
    """The change is already made, so only the state can trigger the handler."""
    fine = site / "fine"
    assert preflight(site, "apply", "site.yml", "-e", f"needed={fine}").code == 1
    assert take_log(site) == []
    fine.touch()
    assert preflight(site, *then).code == 0
    assert take_log(site) == ALL
    assert preflight(site, "apply", "site.yml").code == 0
    assert take_log(site) == []


def test_dry_run_shows_triggered_handlers(site: Path) -> None:
    seen = preflight(site, "check", "site.yml")
    assert "tasks 4 would change, 1 skipped" in seen.out
    assert preflight(site, "apply", "site.yml").code == 0
    assert "would change" not in preflight(site, "check", "site.yml").out
    assert json.loads(preflight(site, "state", "diff", "site.yml", "--output", "json").out) == []


def test_handler_skipped_by_tags_stays_due(site: Path) -> None:
    later = "    on_change: [conf]\n    tags: [late]\n"
    text = PLAYBOOK.replace("    on_change: [Begin anew]\n", later)
    (site / "site.yml").write_text(text, encoding="utf-8")
    tagged = preflight(site, "apply", "site.yml", "--skip-tags", "late")
    assert tagged.code == 0
    assert "pending, but left out by the tags" in tagged.out + tagged.err
    assert take_log(site) == ["stop", "start"]
    assert preflight(site, "apply", "site.yml").code == 0
    assert take_log(site) == ["told"]


def test_plan_shows_on_change_and_validate_rejects_unknown_names(site: Path) -> None:
    assert "Tell  (on change of begin-anew)" in preflight(site, "plan", "site.yml").out
    (site / "site.yml").write_text(PLAYBOOK.replace("[conf]", "[cont]"), encoding="utf-8")
    refused = preflight(site, "validate", "site.yml")
    assert refused.code == 2
    assert "site.yml:10:17" in refused.err
    assert "unknown task 'cont'; did you mean 'conf'?" in refused.err


@pytest.mark.parametrize("tags", [[], ["late", "conf"]])
def test_handler_follows_a_selected_task(tmp_path: Path, tags: list[str]) -> None:
    site = Site(tmp_path)
    site.playbook(CONFIGURE | {"tags": "conf"}, RESTART | {"tags": tags})
    for command in ("check", "apply", "apply"):
        assert NOT_RUN not in site.run(command, "site.yml", "--tags", "conf")
    assert site.read("log") == "restarted\n"


@pytest.mark.parametrize("is_lost", [False, True])
def test_a_handler_that_is_gone_is_reported_unless_its_condition_was_false(
    tmp_path: Path, is_lost: bool
) -> None:
    site = Site(tmp_path)
    site.playbook(CONFIGURE, RESTART | {"when": "wanted"}, vars={"wanted": False})
    site.apply()
    if is_lost:
        site.apply("-e", "wanted=true", "-e", "word=ho", "--skip-tags", "late")
    site.playbook(CONFIGURE)
    (tmp_path / "site.yml").rename(tmp_path / "new.yml")
    assert (NOT_RUN in site.run("apply", "new.yml")) == is_lost
    (tmp_path / "new.yml").rename(tmp_path / "site.yml")
    assert (NOT_RUN in site.apply()) == is_lost
