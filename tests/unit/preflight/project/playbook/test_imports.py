"""Playbook imports: task order, variable precedence and error locations."""

from __future__ import annotations

from pathlib import Path
from textwrap import dedent

import pytest

from preflight.errors import ConfigError
from preflight.modules import BUILTINS
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.loader import read_playbook
from preflight.project.playbook.model import Playbook
from preflight.validation.variables import undefined_vars
from tests.support.playbooks import load_playbook


def load(folder: Path, **files: str) -> Playbook:
    """Write the files and load ``top``. ``__`` in a name is a path separator."""
    for name, text in files.items():
        path = folder / f"{name.replace('__', '/')}.yml"
        path.parent.mkdir(exist_ok=True)
        path.write_text(dedent(text), encoding="utf-8")
    return load_playbook(folder / "top.yml", builtins=BUILTINS, find_action=Path)


def load_errors(folder: Path, **files: str) -> list[str]:
    with pytest.raises(ConfigError) as caught:
        load(folder, **files)
    return [str(problem).replace(f"{folder}/", "") for problem in caught.value.problems]


def echo_task(name: str) -> str:
    return f"{{name: {name}, shell: {{cmd: echo}}}}"


def test_imports_run_first_and_have_lower_variable_precedence(tmp_path: Path) -> None:
    playbook = load(
        tmp_path,
        top=f"""\
            import: [parts/one.yml, ./two.yml]
            vars: {{who: top, deep: {{a: top}}}}
            tasks: [{echo_task("last")}]
            """,
        parts__one=f"""\
            name: not this one
            import: [base.yml]
            vars: {{who: one, deep: {{a: one, b: one}}, only: one}}
            tasks: [{echo_task("second")}]
            """,
        parts__base=f"tasks: [{echo_task('first')}]\nvars: {{only: base, low: base}}\n",
        two=f"tasks: [{echo_task('third')}]\n",
    )
    assert [task.name for task in playbook.tasks] == ["first", "second", "third", "last"]
    assert playbook.name == "top"
    assert playbook.vars == {
        "who": "top",
        "deep": {"a": "top", "b": "one"},
        "only": "one",
        "low": "base",
    }
    assert playbook.tasks[0].file == tmp_path / "parts" / "base.yml"


def test_repeated_import_is_loaded_once(tmp_path: Path) -> None:
    playbook = load(
        tmp_path,
        top="import: [a.yml, b.yml]\n",
        a=f"import: [base.yml]\nvars: {{x: a}}\ntasks: [{echo_task('a')}]\n",
        b=f"import: [./base.yml]\ntasks: [{echo_task('b')}]\n",
        base=f"vars: {{x: base}}\ntasks: [{echo_task('base')}]\n",
    )
    assert [task.name for task in playbook.tasks] == ["base", "a", "b"]
    assert playbook.vars == {"x": "a"}


def test_become_is_merged_across_files(tmp_path: Path) -> None:
    playbook = load(
        tmp_path,
        top=f"import: [low.yml]\ndefaults: {{become: {{password: p}}}}\n"
        f"tasks: [{echo_task('b')}]\n",
        low=f"defaults: {{become: {{user: u}}}}\ntasks: [{echo_task('a')}]\n",
    )
    assert [task.become for task in playbook.tasks] == [{"user": "u", "password": "p"}] * 2


def test_import_cycle_is_reported_with_its_chain(tmp_path: Path) -> None:
    message = load_errors(
        tmp_path, top="import: [a.yml]\n", a="\nimport: [b.yml]\n", b="import: [a.yml]\n"
    )
    assert message == ["b.yml:1:10: at /import/0: import cycle: a.yml -> b.yml -> a.yml"]


def test_import_cycle_uses_consistent_file_names(tmp_path: Path) -> None:
    (tmp_path / "rooms").mkdir()
    (tmp_path / "rooms/b.yml").write_text("import: [../top.yml]\n", encoding="utf-8")
    (message,) = load_errors(tmp_path, top="import: [rooms/b.yml]\n")
    assert message.endswith("import cycle: top.yml -> rooms/b.yml -> top.yml")


def test_importing_a_directory_is_an_error(tmp_path: Path) -> None:
    (tmp_path / "rooms").mkdir()
    (message,) = load_errors(tmp_path, top="import: [rooms]\n")
    assert message.endswith("playbook 'rooms' not found (it is a directory); looked for rooms")


def test_missing_import_is_reported_with_the_other_problems(tmp_path: Path) -> None:
    message = load_errors(
        tmp_path,
        top="import:\n  - a.yml\n  - gone.yml\ntasks: [{shel: {cmd: x}}]\n",
        a="tasks:\n  - shell: {cmdd: x}\n",
    )
    assert message == [
        "a.yml:2:13: at /tasks/0/shell/cmdd: unknown key 'cmdd'; did you mean 'cmd'?",
        "top.yml:3:5: at /import/1: playbook 'gone.yml' not found; looked for gone.yml",
        "top.yml:4:10: at /tasks/0/shel: unknown key 'shel'; did you mean 'shell'?",
    ]


def test_unreadable_import_causes_no_follow_up_errors(tmp_path: Path) -> None:
    top = "import: [a.yml]\ntasks: [{shell: {cmd: '{{ x }}'}, depends_on: [theirs]}]\n"
    (message,) = load_errors(tmp_path, top=top, a="tasks: [\n")
    assert message.startswith("a.yml:2:1: invalid YAML")
    playbook, _ = read_playbook(tmp_path / "top.yml", builtins=BUILTINS, find_action=Path)
    plan = TargetPlan(host=Host(name="h", transport="local"), vars={}, tasks=playbook.tasks)
    assert undefined_vars(playbook, [plan]) == []


def test_dependencies_work_across_files(tmp_path: Path) -> None:
    top = "import: [a.yml]\ntasks: [{name: b, shell: {cmd: x}, depends_on: [a, gone]}]\n"
    message = load_errors(tmp_path, top=top, a=f"tasks: [{echo_task('a')}]\n")
    assert message == ["top.yml:2:52: at /tasks/0/depends_on/1: unknown task 'gone'"]
    playbook = load(tmp_path, top=top.replace(", gone", ""))
    assert playbook.tasks[1].depends_on == ["a"]


def test_nesting_depth_is_limited(tmp_path: Path) -> None:
    chain = {f"f{n}": f"import: [f{n + 1}.yml]\n" for n in range(150)}
    (message,) = load_errors(tmp_path, top="import: [f0.yml]\n", **chain)
    assert "more than 100 levels deep" in message
