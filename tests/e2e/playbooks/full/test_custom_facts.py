"""The expensive tests of ``../test_custom_facts.py``."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.e2e.playbooks.test_custom_facts import site as site
from tests.support.command import preflight


@pytest.mark.parametrize("more", [[], ["--processes", "2"]])
def test_tasks_can_use_custom_facts(site: Path, more: list[str]) -> None:
    assert "1 would change" in preflight(site, "check", "site.yml").out
    applied = preflight(site, "apply", "site.yml", *more)
    assert applied.code == 0
    assert "Paint it grün changed" in applied.out
    assert "facts.own.broken is null: " in applied.out
    assert "facts.own.gone" not in applied.out
    assert (site / "out").read_text(encoding="utf-8") == "1\n2||"
    assert json.loads(preflight(site, "state", "diff", "site.yml", "--output", "json").out) == []


@pytest.mark.parametrize(
    ("task", "written"),
    [
        ({"content": "room={{ facts.own.broken }}"}, None),
        ({"content": "room={{ room }}"}, None),
        ({"content_template": "room.j2"}, None),
        ({"content": "room={{ facts.own.broken | default('Hall') }}"}, None),
        ({"content": "a", "when": "facts.own.broken != 'Hall'"}, None),
        ({"content": "room={{ facts.own.broken | default('Hall', true) }}"}, "room=Hall"),
        ({"content": "room={{ room or 'Hall' }}"}, "room=Hall"),
        ({"content": "room={{ facts.own.gone }}"}, "room="),
        ({"content": "room={{ room }}", "ignore_warnings": "custom_fact_failed"}, "room="),
        ({"content": "room={{ facts.own.broken }}", "when": "facts.own.broken"}, "old"),
        ({"content": "room={{ facts.own.broken }}", "when": "facts.cpus < 0"}, "old"),
    ],
)
def test_failed_fact_fails_only_a_task_without_a_fallback(
    site: Path, task: dict[str, str], written: str | None
) -> None:
    params = {key: value for key, value in task.items() if key.startswith("content")}
    keys = {key: value for key, value in task.items() if key not in params}
    first = {"directory": {"path": f"{site}/made"}}
    tasks = [first, {"file": {"dest": f"{site}/out", **params}, **keys}]
    playbook = {"vars": {"room": "{{ facts.own.broken }}"}, "tasks": tasks}
    (site / "site.yml").write_text(json.dumps(playbook))
    (site / "room.j2").write_text("room={{ facts.own.broken }}")
    (site / "out").write_text("old")
    applied = preflight(site, "apply", "site.yml")
    assert applied.code == (0 if written else 1), applied
    assert ("--ignore-warning custom_fact_failed" in applied.out) is (written is None)
    assert (site / "out").read_text() == (written or "old")
    assert (site / "made").exists() is (written is not None)
