"""Every built-in module declares itself completely, and the manual is generated from that."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from preflight.engine.preparation import try_prepare
from preflight.module_support.params import bind
from preflight.module_support.trial import Machine
from preflight.modules import BUILTINS, reference_text
from preflight.project.playbook.ansible import by_name
from preflight.request import Request
from preflight_tui.command.shared.docs.module_reference import (
    COMMAND,
    Param,
    generated_pages,
    params_of,
    summary,
)

DOCS = Path(__file__).parents[4] / "docs"


def problems_of(folder: Path, tasks: str) -> list[str]:
    """Return the errors and warnings of a task list, except for files that the reader provides."""
    playbook = tasks if re.search("^tasks:", tasks, re.MULTILINE) else f"tasks:\n{tasks}"
    (folder / "preflight.yml").write_text(
        "inventory: {hosts: [{name: a, address: 127.0.0.1}]}", encoding="utf-8"
    )
    (folder / "play.yml").write_text(playbook, encoding="utf-8")
    prepared, problems = try_prepare(Request(playbook=folder / "play.yml"))
    problems += prepared.warnings() if prepared else []
    return [text for text in map(str, problems) if "; looked for " not in text]


def undescribed(params: list[Param]) -> Iterator[str]:
    for param in params:
        if not param.description:
            yield param.name
        yield from undescribed(param.fields)


def test_every_module_is_registered() -> None:
    folder = DOCS.parent / "core/preflight/modules"
    declared = {
        (file.parent.name if file.stem == "__init__" else file.stem).removesuffix("_")
        for file in folder.rglob("*.py")
        if "\nBUILTIN = " in file.read_text(encoding="utf-8")
    }
    assert declared == set(BUILTINS), f"add the new module to _FILES in {folder}/__init__.py"


def test_generated_pages_are_current() -> None:
    stale = [
        path.name
        for path, text in generated_pages(DOCS).items()
        if not path.is_file() or path.read_text(encoding="utf-8") != text
    ]
    assert stale == [], f"edit the source file, not its page, and run: uv run {COMMAND}"
    assert {path.stem for path in (DOCS / "reference/modules").iterdir()} == set(BUILTINS), (
        "delete the page of a removed module from docs/reference/modules/"
    )


@pytest.mark.parametrize("name", BUILTINS)
def test_module_and_params_are_described(name: str) -> None:
    assert re.fullmatch(r"[A-Z]\w+s\b.*\.", summary(name)), (
        f"begin the docstring of {name}'s file with one line like 'Sets the time zone.'"
    )
    assert "``" not in reference_text(name).replace("```", ""), (
        f"write the docstring of {name}'s file in Markdown, with single backticks"
    )
    assert list(undescribed(params_of(BUILTINS[name].params))) == [], (
        f"add a docstring below each of these fields of {BUILTINS[name].params.__name__}"
    )


@pytest.mark.parametrize("name", BUILTINS)
def test_example_follows_the_purpose(name: str) -> None:
    assert reference_text(name).startswith(f"{summary(name)}\n\n```yaml\n"), (
        f"in the docstring of {name}'s file, put a yaml block directly after the first line"
    )


@pytest.mark.parametrize("name", BUILTINS)
def test_examples_are_valid(tmp_path: Path, name: str) -> None:
    examples = re.findall(r"^```yaml\n(.*?)^```", reference_text(name), re.MULTILINE | re.DOTALL)
    assert any(f" {name}:" in example for example in examples), (
        f"add an example task to the docstring of {name}'s file"
    )
    assert problems_of(tmp_path, "".join(examples)) == []


@pytest.mark.parametrize("name", [name for name in BUILTINS if BUILTINS[name].ansible])
def test_ansible_hints_are_valid_tasks(tmp_path: Path, name: str) -> None:
    for params in BUILTINS[name].ansible.values():
        assert problems_of(tmp_path, f"- {name}: {params}\n") == []


@pytest.mark.parametrize("name", [name for name in BUILTINS if BUILTINS[name].param_hints])
def test_param_hints_lead_to_valid_tasks(tmp_path: Path, name: str) -> None:
    """Each piece of YAML in a hint is valid, alone or added to one of the module's examples."""
    builtin = BUILTINS[name]
    assert by_name(builtin.param_hints).keys().isdisjoint(builtin.params.__struct_fields__)
    examples = [*map(yaml.safe_load, builtin.ansible.values()), {}]
    for hint in builtin.param_hints.values():
        for in_backticks, in_quotes in re.findall(r"`([^`]+)`|'(\w+: [^']+)'", hint):
            params = yaml.safe_load(in_backticks or in_quotes)
            tasks = (yaml.safe_dump([{name: example | params}]) for example in examples)
            assert any(problems_of(tmp_path, task) == [] for task in tasks), hint


@pytest.mark.parametrize("name", [name for name in BUILTINS if BUILTINS[name].trial])
def test_trial_is_described_and_has_valid_params(name: str) -> None:
    make_trial = BUILTINS[name].trial
    assert make_trial.__doc__, f"give {name}'s trial a docstring that names what it creates"
    posix = Machine("pfdoctor-1", False, "systemd", "password", "/tmp/{}".format)
    windows = Machine("pfdoctor-1", True, "", "password", r"C:\Temp\{}".format)
    trials = [trial for trial in map(make_trial, (posix, windows)) if trial]
    tasks = [task for trial in trials for task in (*trial.create, *trial.change, *trial.remove)]
    assert name in dict(tasks)
    for module, params in tasks:
        if not isinstance(params.get("content"), bytes):
            bind(params, BUILTINS[module].params)
