"""Custom facts, gathered by the project's commands."""

from __future__ import annotations

import asyncio
import json
from pathlib import Path

import pytest

from preflight.run.target.custom_facts import collect_facts
from preflight.targets.local.target import LocalTarget
from tests.support.command import preflight
from tests.support.waiting import advance_clock, eventually

CONFIG = """\
facts:
  color: printf 'gr\\303\\274n\\n'
  lines: {linux: "echo 1; echo 2", windows: "nothing"}
  elsewhere: {windows: "nothing"}
  gone: exit 1
  broken: no-such-program
"""
PLAYBOOK = """\
tasks:
  - name: Paint it {{ facts.own.color }}
    when: facts.own.color == 'grün' and facts.own.gone is none
    file: {dest: "%s/out", content: "{{ facts.own.lines }}|{{ facts.own.elsewhere }}|"}
"""


@pytest.fixture
def site(tmp_path: Path) -> Path:
    (tmp_path / "preflight.yml").write_text(CONFIG, encoding="utf-8")
    (tmp_path / "site.yml").write_text(PLAYBOOK % tmp_path, encoding="utf-8")
    return tmp_path


def test_facts_command_includes_custom_facts(site: Path) -> None:
    facts = json.loads(preflight(site, "facts", "--output", "json").out)["facts"]["localhost"]
    known = {"color": "grün", "lines": "1\n2"}
    assert facts["own"] == {**dict.fromkeys(("elsewhere", "gone", "broken")), **known}


def test_rejects_invalid_fact_name(site: Path) -> None:
    (site / "preflight.yml").write_text("facts: {screen-size: ls}\n", encoding="utf-8")
    refused = preflight(site, "facts")
    assert refused.code == 2
    assert "a name of lowercase letters, digits and _" in refused.err


async def test_hanging_fact_command_times_out(monkeypatch: pytest.MonkeyPatch) -> None:
    failures: dict[str, str] = {}
    quick_finished = asyncio.Event()
    async with LocalTarget("here") as target:

        async def run_script(script, run_script=target.exec, **options):
            result = await run_script(script, **options)
            if script == "echo 1":
                quick_finished.set()
            return result

        monkeypatch.setattr(target, "exec", run_script)
        commands = {"slow": "sleep 1000", "quick": "echo 1"}
        collecting = asyncio.create_task(collect_facts(target, commands, failures.__setitem__))
        await eventually(quick_finished.is_set)
        await advance_clock(30)
        facts = await collecting
    assert facts["own"] == {"slow": None, "quick": "1"}
    assert failures == {"slow": "facts.own.slow is null: its command timed out after 30 s"}
