"""Tasks with ``on_change`` run after a change, including one made by an earlier run."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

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


CONFIGURE = {"name": "conf", "file": {"dest": "conf", "content": "{{ word | default('hi') }}"}}
RESTART = sh("echo restarted >>log") | {"name": "restart", "on_change": "conf", "tags": "late"}
NOT_RUN = "on_change_not_run"


@pytest.mark.parametrize("tags", [[], ["late", "conf"]])
def test_handler_follows_a_selected_task(tmp_path: Path, tags: list[str]) -> None:
    site = Site(tmp_path)
    site.playbook(CONFIGURE | {"tags": "conf"}, RESTART | {"tags": tags})
    for command in ("check", "apply", "apply"):
        assert NOT_RUN not in site.run(command, "site.yml", "--tags", "conf")
    assert site.read("log") == "restarted\n"


def test_waves_do_not_warn_of_a_handler_whose_condition_is_false(tmp_path: Path) -> None:
    site = Site(tmp_path)
    site.playbook(CONFIGURE, RESTART | {"when": "wanted"}, vars={"wanted": False})
    options = ("--skip-tags", "late", "--waves", "1")
    assert NOT_RUN not in site.apply(*options)
    assert "soak may not test" in site.apply(*options, "-e", "wanted=true")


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
