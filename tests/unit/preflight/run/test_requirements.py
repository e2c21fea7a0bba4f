"""Requirement checks against stub targets."""

from __future__ import annotations

from typing import cast

import pytest

from preflight.events import TargetInfo
from preflight.interfaces.module import Requirements
from preflight.interfaces.target import Account, Target
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.model import TaskSpec
from preflight.run.requirements import RequirementChecker
from preflight.templating.template import Scope

NEEDS = {"rooted": Requirements(root=True), "reboot": Requirements(root=True, remote=True)}


class StubTarget:
    """The target attributes that the checker reads."""

    def __init__(self, uid: int, *, sudo: bool, runtime: str) -> None:
        self.account = Account(uid=uid, sudo=sudo)
        self.info = TargetInfo(runtime_kind=runtime)


def make_checker(
    uid: int = 1000, *, sudo: bool = True, runtime: str = "posix-shell", transport: str = "ssh"
) -> RequirementChecker:
    target = StubTarget(uid, sudo=sudo, runtime=runtime)
    names = Scope(vars={"who": "Bo", "boss": "root"}, target={"transport": transport})
    return RequirementChecker(
        cast("Target", target),
        names,
        requires=lambda name: NEEDS.get(name, Requirements()),
        is_plugin=lambda name: name == "plugin",
    )


def task(module: str = "rooted", key: str = "a", **fields: object) -> TaskSpec:
    known: dict[str, object] = {"key": key, "name": key, "module": module, "params": {}}
    return TaskSpec(**{**known, **fields})  # pyright: ignore[reportArgumentType]  # tests name real fields


def reason(checker: RequirementChecker, spec: TaskSpec) -> str:
    result = checker.unmet(spec)
    return "" if result is None else result.reason


def refused(
    checker: RequirementChecker, *tasks: TaskSpec, skipped: frozenset[str] = frozenset()
) -> list[str]:
    host = Host(name="one", transport="ssh")
    plan = TargetPlan(host=host, vars={}, tasks=list(tasks), skipped_by_tag=skipped)
    return [violation.task for violation in checker.violations(plan)]


@pytest.mark.parametrize(
    ("become", "uid", "expected"),
    [
        (None, 1000, "requires-root-violation"),
        (None, 0, ""),
        (None, -1, ""),
        ({}, 1000, ""),
        ({"user": "root"}, 1000, ""),
        ({"user": "{{ vars.boss }}"}, 1000, ""),
        ({"user": 0}, 1000, ""),
        ({"user": "web"}, 1000, "requires-root-violation"),
        ({"user": "web"}, 0, "requires-root-violation"),
        ({"user": "{{ vars.no }}"}, 1000, ""),
    ],
)
def test_root_requirement_is_met_by_login_or_become(
    become: dict[str, object] | None, uid: int, expected: str
) -> None:
    assert reason(make_checker(uid), task(become=become)) == expected


@pytest.mark.parametrize(
    ("become", "uid", "expected"),
    [
        (None, 1000, ""),
        ({}, 1000, "sudo-missing"),
        ({}, 0, ""),
        ({"user": "web"}, 0, "sudo-missing"),
    ],
)
def test_become_needs_sudo_unless_already_root(
    become: dict[str, object] | None, uid: int, expected: str
) -> None:
    assert reason(make_checker(uid, sudo=False), task("shell", become=become)) == expected


def test_unsupported_runtime_error_lists_supported_ones() -> None:
    checker = make_checker(runtime="windows-powershell")
    for module in ("shell", "plugin"):
        result = checker.unmet(task(module))
        assert result is not None
        assert result.reason == "unsupported_on_runtime"
        assert "windows-powershell" in result.message
        assert "posix-shell" in result.message
    assert reason(make_checker(runtime=""), task("shell")) == ""


def test_remote_only_module_is_refused_locally() -> None:
    assert reason(make_checker(0, transport="local"), task("reboot")) == "unsupported_on_runtime"
    assert reason(make_checker(0), task("reboot")) == ""


def test_checker_ignores_become_on_plugins() -> None:
    assert reason(make_checker(sudo=False), task("plugin", become={})) == ""


def test_checker_lists_exactly_the_violations() -> None:
    tasks = [
        task(key="first"),
        task("shell", key="fine"),
        task(key="ignored", ignore_errors=True),
        task(key="filtered"),
        task(key="false", when="vars.who == 'Al'"),
        task(key="never", when=False),
        task(key="true", when="vars.who == 'Bo'"),
        task(key="unclear", when="vars.no == 1"),
        task(key="last"),
    ]
    result = refused(make_checker(), *tasks, skipped=frozenset({"filtered"}))
    assert result == ["first", "true", "unclear", "last"]


@pytest.mark.parametrize(
    ("items", "when", "expected"),
    [
        (["a", "b"], "item == 'b'", True),
        (["a", "b"], "item == 'c'", False),
        ([], None, False),
        (["a"], None, True),
        (["a"], "item.no == 1", True),
        ("{{ vars.no }}", "item == 'c'", True),
        ("{{ vars.who }}", "item == 'c'", True),
    ],
)
def test_loop_counts_as_running_if_any_item_runs(
    items: list[object] | str, when: str | None, expected: bool
) -> None:
    result = refused(make_checker(), task(for_each=items, when=when))
    assert bool(result) is expected
