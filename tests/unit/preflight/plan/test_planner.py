from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import msgspec
import pytest

from preflight.errors import ConfigError
from preflight.modules import builtins_without
from preflight.plan.planner import TargetPlan, plan
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.secrets.usage import used_names
from preflight.validation.unknown_names import unknown_modules, unknown_tags
from preflight.validation.variables import undefined_vars

HOSTS = [Host(name="h1", vars={"only": 1}), Host(name="h2")]


def task(key: str, **fields: object) -> TaskSpec:
    defaults: dict[str, object] = {"key": key, "name": key, "module": "shell", "params": {}}
    spec = msgspec.convert({**defaults, **fields}, TaskSpec)
    return msgspec.structs.replace(spec, file=Path("p.yml"))


def make_playbook(*tasks: TaskSpec, **names: object) -> Playbook:
    return Playbook(name="p", path=Path("p.yml"), vars=names, tasks=list(tasks))


def known(module: str) -> str | None:
    return {"shell": "builtin", "file": "builtin", "sync": "plugin"}.get(module)


def explain_missing(module: str, suggestion: str) -> str:
    return suggestion or f"; looked for {module}"


def plans(
    playbook: Playbook, *, tags: list[str] | None = None, skip: list[str] | None = None
) -> list[TargetPlan]:
    target_plans, problems = plan(
        playbook,
        Project(folder=Path()),
        HOSTS,
        overrides=["x=1"],
        tags=tags or [],
        skip_tags=skip or [],
        known=known,
        builtins=builtins_without(["sync"]),
    )
    problems += unknown_tags(playbook, [*(tags or []), *(skip or [])])
    if problems:
        raise ConfigError(problems)
    return target_plans


class CountingList(list[str]):
    """A list that counts how often it is iterated."""

    iterations = 0

    def __iter__(self) -> Iterator[str]:
        self.iterations += 1
        return super().__iter__()


def test_shared_list_is_scanned_once_for_all_targets(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(f"{__name__}.HOSTS", [Host(name=f"h{number}") for number in range(50)])
    films = CountingList(["a.mp4", "b.mp4"])
    playbook = make_playbook(task("a"), films=films)
    assert used_names(plans(playbook), (), playbook) == {}
    assert films.iterations <= 2


def test_every_target_gets_its_own_plan() -> None:
    first, second = plans(make_playbook(task("a"), task("b", module="sync"), v=2))
    assert [first.host.name, second.host.name] == ["h1", "h2"]
    assert (first.vars["only"], first.vars["v"], first.vars["x"]) == (1, 2, "1")
    assert "only" not in second.vars
    assert first.modules == {"shell": "builtin", "sync": "plugin"}
    assert [spec.key for spec in first.tasks] == ["a", "b"]


@pytest.mark.parametrize(
    ("tags", "skip", "skipped"),
    [
        ([], [], set[str]()),
        (["web"], [], {"none", "db"}),
        ([], ["web"], {"both", "web"}),
        (["web", "db"], ["db"], {"none", "both", "db"}),
    ],
)
def test_tags_filter_tasks(tags: list[str], skip: list[str], skipped: set[str]) -> None:
    playbook = make_playbook(
        task("none"),
        task("both", tags=["web", "db"]),
        task("web", tags=["web"]),
        task("db", tags=["db"]),
    )
    assert plans(playbook, tags=tags, skip=skip)[0].skipped_by_tag == skipped


@pytest.mark.parametrize("filters", [{"tags": ["wbe"]}, {"skip": ["wbe"]}])
def test_unknown_tag_is_an_error(filters: dict[str, list[str]]) -> None:
    with pytest.raises(ConfigError, match=r"no task of p.yml has the tag 'wbe'; did you mean 'web"):
        plans(make_playbook(task("a", tags=["web"])), **filters)
    with pytest.raises(ConfigError, match="has the tag 'wbe'; valid tags: none"):
        plans(make_playbook(task("a")), **filters)


def test_all_planning_problems_are_reported_together() -> None:
    playbook = make_playbook(
        task("c", module="shel", line=6),
        task("d", module="frobnicate", line=8),
    )
    _, problems = plan(
        playbook,
        Project(folder=Path()),
        HOSTS,
        overrides=["x"],
        known=known,
        builtins=builtins_without(["sync"]),
    )
    problems += unknown_modules(playbook, known, explain_missing)
    message = str(ConfigError(problems))
    assert "p.yml:6: task 'c': unknown module 'shel'; did you mean 'shell'?" in message
    assert "looked for frobnicate" in message
    assert "-e 'x'" in message


@pytest.mark.parametrize(
    ("fields", "needs"),
    [
        ({"params": {"cmd": "facts"}}, False),
        ({"params": {"cmd": "{{ facts.hostname }}"}}, True),
        ({"params": {"cmd": ["{{ env.HOME }}"]}}, True),
        ({"when": "facts.os.name == 'linux'"}, True),
        ({"when": True}, False),
        ({"params": {"cmd": "{{ vars.fact }}"}}, False),
    ],
)
def test_facts_are_gathered_only_if_a_template_uses_them(
    fields: dict[str, object], needs: bool
) -> None:
    assert plans(make_playbook(task("a", **fields)))[0].needs_facts is needs


def test_facts_used_by_a_variable_are_gathered() -> None:
    assert plans(make_playbook(task("a"), v="{{ facts.hostname }}"))[0].needs_facts


def test_undefined_vars_are_named_with_the_targets_that_lack_them() -> None:
    playbook = make_playbook(
        task("a", params={"x": "{{ vars.only }} {{ vars.v.k }} {{ vars.v.no }}"}, line=3),
        task("b", params={"x": "{{ vars.nope | default(1) }}"}),
        task("c", params={"x": "{{ vars.gone }}"}, when="vars.nope is defined"),
        task("d", params={"x": "{{ vars.text.upper() }} {{ vars.v.items() }}"}),
        task("left-out", params={"x": "{{ vars.gone }}"}, tags=["no"]),
        text="a",
        v={"k": 1},
    )
    assert [str(problem) for problem in undefined_vars(playbook, plans(playbook, skip=["no"]))] == [
        "p.yml:3: task 'a': vars.only is not defined on h2: "
        "add it to vars of those machines in the inventory",
        "p.yml:3: task 'a': vars.v.no is not defined: add it to vars, or pass -e v.no=…",
    ]


def test_indirectly_used_undefined_variable_is_reported() -> None:
    playbook = make_playbook(
        task("a", params={"x": "{{ vars.one }}"}, line=3),
        task("b", params={"x": "{{ vars.round }} {{ vars.broken }}"}),
        one="{{ vars.two.x }}",
        two="{{ vars.gone }}",
        round="{{ vars.round }}",
        broken="{{ vars. }}",
        unused="{{ vars.nothing }}",
    )
    (problem,) = undefined_vars(playbook, plans(playbook))
    assert str(problem).startswith("p.yml:3: task 'a': vars.gone is not defined")


def test_misspelt_variable_gets_a_suggestion() -> None:
    playbook = make_playbook(
        task("a", params={"x": "{{ vars.player.volum }}"}), player={"volume": 3}
    )
    (problem,) = undefined_vars(playbook, plans(playbook))
    assert problem.message.endswith("vars.player.volum is not defined; did you mean 'volume'?")
    playbook = make_playbook(task("a", params={"x": "{{ inputs.film }}"}))
    (problem,) = undefined_vars(playbook, plans(playbook))
    assert problem.message.endswith("is not defined: refer to an input directly, as {{ film }}")


def test_facts_used_by_become_or_a_plugin_config_are_gathered():
    values = {"user": "{{ env.KIOSK_USER | default('root') }}"}
    assert plans(make_playbook(task("a", become=values)))[0].needs_facts
    playbook = msgspec.structs.replace(
        make_playbook(task("a", module="sync")), plugins={"sync": values}
    )
    assert plans(playbook)[0].needs_facts


def test_undefined_variable_may_have_any_name():
    playbook = make_playbook(task("a", params={"x": "{{ vars['C++ (x86'] }}"}))
    (problem,) = undefined_vars(playbook, plans(playbook))
    assert "vars.C++ (x86 is not defined" in problem.message


def test_disabled_task_needs_no_variables():
    playbook = make_playbook(task("a", params={"x": "{{ gone }}"}, when=False))
    assert undefined_vars(playbook, plans(playbook)) == []


@pytest.mark.parametrize(
    ("running", "skipped", "is_needed"),
    [
        ("archive", "file", True),
        ("archive", "download", False),
        ("shell", "file", False),
        ("sync", "file", False),  # a plugin here
    ],
)
def test_copy_of_a_folder_needs_the_facts_of_the_files_it_spares(running, skipped, is_needed):
    params = {"dest": "/srv/{{ facts.hostname }}/{{ ansible_hostname }}"}
    other = task("b", module=skipped, params=params, tags=["other"])
    actual = plans(make_playbook(task("a", module=running), other), skip=["other"])[0]
    assert (actual.needs_facts, bool(actual.ansible_facts)) == (is_needed, is_needed)
