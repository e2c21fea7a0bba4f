"""The expensive tests of ``../test_playbook_targets.py``."""

from __future__ import annotations

import json
import zipfile
from pathlib import Path

import pytest

from tests.e2e.playbooks.test_playbook_targets import keys, prepared, task
from tests.e2e.playbooks.test_playbook_targets import project as project
from tests.support.command import preflight

SITE = {
    **dict.fromkeys(("a-base", "a-lobby", "b-base", "b-lobby"), "map"),
    **dict.fromkeys(("c-base", "c-cinema"), "film"),
}


def written(project: Path) -> dict[str, str]:
    return {path.name.removeprefix("out-"): path.read_text() for path in project.glob("out-*")}


@pytest.mark.parametrize(
    ("text", "selectors", "expected"),
    [
        ("targets: [c, lobby, spare]", [], "c: a: b:"),
        ("targets: c, a", ["all"], "c: a:"),
        ("targets: all", ["cinema"], "c:"),
        ("targets: [a, c]", ["lobby"], "a:"),
        ("targets: localhost", [], "localhost:"),
        ("targets: [localhost, c]", ["local"], "localhost:"),
        ("import: [site.yml]", [], "a:base,lobby b:base,lobby c:base,cinema"),
        ("import: [site.yml]\ntargets: [b, c]", [], "b:base,lobby c:base,cinema"),
        ("import: [cinema.yml]\n" + task("own"), ["c,office"], "c:base,cinema,own office:own"),
    ],
)
def test_selection(project: Path, text: str, selectors: list[str], expected: str) -> None:
    result = prepared(project, text, *selectors)
    assert (keys(result), result.warnings()) == (expected, [])


@pytest.mark.parametrize("processes", ["1", "2"])
def test_apply_and_state_diff(project: Path, processes: str) -> None:
    assert preflight(project, "apply", "site.yml", "--processes", processes).code == 0
    assert written(project) == SITE
    assert preflight(project, "state", "diff", "site.yml", "--output", "json").out.strip() == "[]"


def test_barriers_of_other_targets_are_not_waited_for(project: Path) -> None:
    for name in ("lobby", "cinema"):
        text = f"targets: {name}\nvars: {{page: x}}\n" + task(name, "barrier: true")
        (project / f"{name}.yml").write_text(text)
    assert preflight(project, "apply", "site.yml").code == 0
    assert sorted(written(project)) == ["a-lobby", "b-lobby", "c-cinema"]


def test_review_and_retry(project: Path) -> None:
    assert preflight(project, "check", "site.yml", "--save", "review.json").code == 0
    (project / "out-c-cinema").mkdir()
    assert preflight(project, "apply", "--reviewed", "review.json").code == 3
    (project / "out-c-cinema").rmdir()
    assert preflight(project, "retry").code == 0
    assert written(project) == SITE


def test_a_bundle_holds_only_its_own_tasks(project: Path) -> None:
    result = preflight(project, "stage", "site.yml", "--bundle-output-dir", "dist")
    assert result.code == 0, result.err
    bundles = sorted(project.glob("dist/*.zip"))
    assert [path.name.split("-")[1] for path in bundles] == ["a", "b", "c"]
    with zipfile.ZipFile(bundles[2]) as bundle:
        plan = json.loads(bundle.read("plan.json"))
    assert [task["key"] for task in plan["tasks"]] == ["base", "cinema"]
    assert plan["vars"] == {"page": "film"}
