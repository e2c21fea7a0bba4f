"""Hosts share the rendering of a template that reads the inventory, and nobody can tell."""

from __future__ import annotations

import gc
import json
from pathlib import Path

import pytest

from preflight.engine.preparation import prepare
from preflight.errors import PreflightError
from preflight.plan.inventory import ProjectInventory
from preflight.plan.inventory_reads import InventoryReads
from preflight.plan.planner import TargetPlan
from preflight.request import Request
from preflight.templating.derived import DerivedSecrets
from preflight.templating.inventory import Recorder
from preflight.templating.results import Result
from preflight.templating.scope import Scope
from preflight.templating.template import render, render_text

LISTING = "{% for h in groups.all %}{{ h }} {{ hostvars[h].port }}\n{% endfor %}"


def write_project(folder: Path, host_vars: list[dict[str, object]], template: str) -> None:
    hosts = [
        {"name": f"h{number}", "transport": "local", "vars": {"port": 80, **variables}}
        for number, variables in enumerate(host_vars)
    ]
    dest = f"{folder}/{{{{ target.name }}}}.conf"
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    (folder / "a.j2").write_text(template)
    (folder / "site.yml").write_text(
        json.dumps({"tasks": [{"file": {"dest": dest, "content_template": "a.j2"}}]})
    )


def plans_of(folder: Path, host_vars: list[dict[str, object]]) -> list[TargetPlan]:
    write_project(folder, host_vars, "")
    return list(prepare(Request(playbook=folder / "site.yml")).plans)


def observe(plan: TargetPlan, template: str) -> list[object]:
    """Return all that follows from rendering a template as a file, in a role and as a value."""
    name = plan.host.name
    seen: list[object] = []
    for renderer, in_roles in ((render_text, False), (render_text, True), (render, False)):
        decrypted: dict[str, None] = {}
        masked: list[str] = []
        secrets = DerivedSecrets(lambda _: "correct-horse", masked.append)
        scope = Scope(
            vars=plan.vars,
            target=plan.names(),
            facts={"hostname": f"pc-{name}", "os": {"name": name}},
            ansible_facts={"hostname": f"pc-{name}"},
            env={"HOME": f"/home/{name}"},
            item={"item": name[-1] < "5"},
            results={"found": Result("found", {"rc": name})},
            secret=secrets.find,
            on_derived=secrets.mask_derived,
            in_roles=in_roles,
        )
        try:
            result = renderer(template, scope.tracking_secrets(decrypted))
        except PreflightError as exc:
            result = exc.message
        seen.append((repr(result), decrypted, masked))
    reads = InventoryReads(plan.vars, plan.names())
    reads.add_task(plan.tasks[0], {"a.j2": template})
    return [*seen, repr(reads.values()), repr(reads.answers()), len(reads.failures)]


@pytest.fixture
def questions(monkeypatch) -> list[object]:
    asked: list[object] = []
    answer = ProjectInventory.answer

    def counting(inventory, question):
        asked.append(question)
        return answer(inventory, question)

    monkeypatch.setattr(ProjectInventory, "answer", counting)
    return asked


@pytest.mark.parametrize(
    "template",
    [
        LISTING,
        "# {{ ansible_managed }} {{ vars.domain }} {{ app.name }} {{ no | d(1) }}\n" + LISTING,
        "{{ ports }}",
    ],
)
def test_only_the_first_host_asks_the_inventory(tmp_path, questions, template):
    ports = "{{ groups.all | map('extract', hostvars, 'port') | list }}"
    variables = {"domain": "lan", "app": {"name": "cues"}, "ports": ports}
    first, *others = plans_of(tmp_path, [variables] * 3)
    expected = observe(first, template)
    questions.clear()

    assert [observe(plan, template) for plan in others] == [expected] * 2
    assert questions == []


def test_hosts_with_the_same_answers_share_the_values_of_a_digest(tmp_path):
    values = []
    for plan in plans_of(tmp_path, [{}, {}]):
        reads = InventoryReads(plan.vars, plan.names())
        reads.add_task(plan.tasks[0], {"a.j2": LISTING})
        values.append(reads.values())

    assert values[0] is values[1]


def test_another_inventory_shares_nothing(tmp_path):
    texts = []
    for port in (1, 2):
        [plan] = plans_of(tmp_path, [{"port": port}])
        texts.append(render_text(LISTING, Scope(vars=plan.vars, target=plan.names())))

    assert texts == ["h0 1\n", "h0 2\n"]


@pytest.mark.parametrize("read", ["port", "vars.port", "target.name", "inventory_hostname"])
def test_no_host_gets_the_value_of_another(tmp_path, read):
    template = f"{{{{ hostvars.h0.port }}}} {{{{ {read} }}}}"
    plans = plans_of(tmp_path, [{"port": "h0"}, {"port": "h1"}])

    texts = [render_text(template, Scope(vars=plan.vars, target=plan.names())) for plan in plans]

    assert texts == ["h0 h0", "h0 h1"]


def test_answers_of_a_host_do_not_wait_for_the_garbage_collector(tmp_path: Path) -> None:
    write_project(tmp_path, [{}] * 3, LISTING)
    plans = prepare(Request(playbook=tmp_path / "site.yml")).plans
    gc.collect()
    gc.disable()
    try:
        for plan in plans:
            reads = InventoryReads(plan.vars, plan.names())
            reads.add_task(plan.tasks_of_run[0], {"a.j2": LISTING})
            assert reads.values()
        recorders = [each for each in gc.get_objects() if type(each) is Recorder]
    finally:
        gc.enable()
    assert [each.answers for each in recorders if each.answers] == []
