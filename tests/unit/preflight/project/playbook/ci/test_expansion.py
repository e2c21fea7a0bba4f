"""Action expansion, inputs and errors."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from textwrap import dedent

import pytest

from preflight.errors import ConfigError, PreflightError
from preflight.modules import BUILTINS
from preflight.project.actions import find_action
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.templating.scope import Scope
from preflight.templating.template import render
from tests.support.playbooks import load_playbook

SHOW = """\
    name: show
    inputs:
      text: {type: string, required: true}
      times: {type: int, default: 1}
      loud: {type: bool}
      both: {default: "{{ vars.text }}/{{ vars.times }}"}
    tasks:
      - name: one
        shell: {cmd: "{{ vars.text }}", args: ["{{ vars.both }}"]}
      - name: two
        shell: {cmd: echo}
        depends_on: [one]
    """


def load(folder: Path, playbook: str, **actions: str) -> Playbook:
    for name, text in {"show": SHOW, **actions}.items():
        path = folder / "actions" / name.replace("__", "/") / "action.yml"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(dedent(text), encoding="utf-8")
    (folder / "top.yml").write_text(dedent(playbook), encoding="utf-8")
    find = partial(find_action, project=folder)
    return load_playbook(folder / "top.yml", builtins=BUILTINS, find_action=find)


def load_errors(folder: Path, playbook: str, **actions: str) -> list[str]:
    with pytest.raises(ConfigError) as caught:
        load(folder, playbook, **actions)
    return [str(problem).replace(f"{folder}/", "") for problem in caught.value.problems]


def params(task: TaskSpec, names: Scope) -> object:
    return render(task.params, Scopes(names).of(task))


def test_action_expands_to_tasks_under_its_key(tmp_path: Path) -> None:
    playbook = load(
        tmp_path,
        """\
        tasks:
          - {name: before, shell: {cmd: echo}}
          - name: Say it
            id: greeting
            uses: show
            with: {text: hi}
            depends_on: [before]
            tags: [words]
          - {uses: show, with: {text: again}}
          - {name: after, shell: {cmd: echo}, depends_on: [greeting]}
        """,
    )
    assert [(task.key, task.depends_on, task.tags) for task in playbook.tasks] == [
        ("before", [], []),
        ("say-it/one", ["before"], ["words"]),
        ("say-it/two", ["before", "say-it/one"], ["words"]),
        ("show/one", [], []),
        ("show/two", ["show/one"], []),
        ("after", ["say-it/one", "say-it/two"], []),
    ]


def test_dependency_on_a_later_action_moves_it_forward(tmp_path: Path) -> None:
    text = """\
        tasks:
          - {name: a, shell: {cmd: x}, depends_on: [show]}
          - {name: b, shell: {cmd: x}}
          - {uses: show, with: {text: x}}
        """
    keys = [task.key for task in load(tmp_path, text).tasks]
    assert keys == ["show/one", "show/two", "a", "b"]


def test_inputs_are_rendered_per_target_in_the_callers_scope(tmp_path: Path) -> None:
    playbook = load(
        tmp_path,
        """\
        vars: {text: outside, times: 7}
        tasks: [{uses: show, with: {text: "{{ facts.os.family == 'linux' }} {{ vars.text }}"}}]
        """,
    )
    for family, message in (("linux", "true outside"), ("windows", "false outside")):
        names = Scope(vars=playbook.vars, facts={"os": {"family": family}})
        assert params(playbook.tasks[0], names) == {"cmd": message, "args": [f"{message}/1"]}


def test_facts_passed_as_inputs_are_not_rendered(tmp_path: Path) -> None:
    playbook = load(tmp_path, "tasks: [{uses: show, with: {text: '{{ env.X }}'}}]")
    names = Scope(vars={"secret": "s"}, env={"X": "{{ vars.secret }}"})
    assert params(playbook.tasks[0], names) == {
        "cmd": "{{ vars.secret }}",
        "args": ["{{ vars.secret }}/1"],
    }


def test_playbook_variables_keep_their_value_inside_an_action(tmp_path: Path) -> None:
    inner = "inputs: {who: {}}\ntasks: [{shell: {cmd: '{{ vars.greet }} {{ vars.who }}'}}]"
    playbook = load(
        tmp_path,
        """\
        vars: {who: Bo, greet: "hi {{ vars.who }}"}
        tasks: [{uses: inner, with: {who: Al}}, {uses: inner}]
        """,
        inner=inner,
    )
    names = Scope(vars=playbook.vars)
    assert [params(task, names) for task in playbook.tasks] == [
        {"cmd": "hi Bo Al"},
        {"cmd": "hi Bo Bo"},
    ]


def test_inputs_are_coerced_to_their_declared_type(tmp_path: Path) -> None:
    action = """\
        inputs: {n: {type: int}, b: {type: bool}, s: {type: string}, p: {type: path}, free: {}}
        tasks:
          - module: any
            params: {v: ["{{ n }}", "{{ b }}", "{{ s }}", "{{ p }}", "{{ free }}"]}
        """
    playbook = load(
        tmp_path,
        """\
        vars: {five: "5", yes: "true", list: [1]}
        tasks:
          - {uses: t, with: {n: "{{ five }}", b: "{{ yes }}", s: 8080, p: /x, free: "{{ list }}"}}
          - {uses: t}
          - {uses: t, with: {n: "{{ vars.list }}"}}
        """,
        t=action,
    )
    names = Scope(vars=playbook.vars)
    assert params(playbook.tasks[0], names) == {"v": [5, True, "8080", "/x", [1]]}
    assert params(playbook.tasks[1], names) == {"v": [None] * 5}
    with pytest.raises(PreflightError, match="the input 'n' must be an integer, got a list"):
        params(playbook.tasks[2], names)


@pytest.mark.parametrize(
    ("step", "expected"),
    [
        ("{uses: show}", "top.yml:1:9: at /tasks/0: show requires the input 'text'"),
        ("{uses: show, with: {txt: a}}", "/with/txt: show has no input 'txt'; did you mean 'text'"),
        ("{uses: show, with: {text: [a]}}", "/with/text: must be a string, got a list"),
        ("{uses: show, with: {text: a, times: b}}", "/with/times: must be an integer, got 'b'"),
        ("{uses: show, with: {text: a, loud: b}}", "/with/loud: must be true or false, got 'b'"),
        (
            "{uses: preflight/linux-screen, with: {rotate: 45}}",
            "/with/rotate: must be one of 0, 90, 180, 270, got 45",
        ),
        ("{uses: preflight/linux-browser, with: {url: a, desktop: kde}}", "'cage', got 'kde'"),
        ("{uses: sho}", "/uses: unknown action 'sho'; did you mean 'show'?"),
        ("{uses: actions/show}", "unknown action 'actions/show'; did you mean 'show'?"),
        ("{uses: show/action.yml}", "unknown action 'show/action.yml'; did you mean 'show'?"),
        ("{uses: other/x}", "/uses: unknown action 'other/x'; looked for actions/other/x/act"),
        ("{uses: ../show}", "/uses: '../show' is not a valid action name"),
        ("{uses: ./actions/show}", "/uses: './actions/show' is not a valid action name"),
        ("{uses: preflight/none}", "unknown action 'preflight/none'"),
        (
            "{uses: github.com/acme/actions/signage@v1}",
            "has not been fetched: run preflight action fetch",
        ),
        ("{uses: show, shell: {cmd: x}}", "has both 'uses' and 'shell'"),
        ("{uses: show, module: x}", "has both 'uses' and 'module'"),
        (
            "{uses: show, timeout: 5s}",
            "'timeout' is only for modules: set it on the action's tasks",
        ),
        ("{shell: {cmd: x}, with: {a: 1}}", "'with' is only for actions"),
        ("{uses: '{{ vars.x }}'}", "templates are not allowed here"),
    ],
)
def test_invalid_use_is_reported(tmp_path: Path, step: str, expected: str) -> None:
    variables = "vars: {text: does not satisfy the input}"
    assert expected in "\n".join(load_errors(tmp_path, f"tasks: [{step}]\n{variables}"))


@pytest.mark.parametrize(
    "step",
    [
        "{uses: show, with: {txt: a}}",
        "{uses: '{{ vars.x }}'}",
        "{uses: show, for_each: [a], with: {text: '{{ item }}'}}",
    ],
)
def test_typo_in_a_use_is_reported_once(tmp_path: Path, step: str) -> None:
    assert len(load_errors(tmp_path, f"tasks: [{step}]\n")) == 1


def test_tasks_inside_an_action_cannot_be_referenced(tmp_path: Path) -> None:
    action = tmp_path / "actions" / "play" / "action.yml"
    action.parent.mkdir(parents=True)
    action.write_text("tasks: [{name: Start, shell: {cmd: x}}]\n")
    (message,) = load_errors(
        tmp_path,
        "tasks: [{name: Player, uses: play}, {depends_on: [Start], shell: {cmd: x}}]\n",
    )
    assert message.endswith(
        "unknown task 'Start': it is inside the action play, so refer to 'Player'"
    )


def test_inputs_under_params_are_reported_once(tmp_path: Path) -> None:
    assert load_errors(tmp_path, "tasks: [{uses: show, params: {text: a}}]\n") == [
        "top.yml:1:30: at /tasks/0/params: 'params' is only for modules: "
        "put an action's inputs under 'with'"
    ]


def test_recursive_action_is_reported_with_its_chain(tmp_path: Path) -> None:
    message = load_errors(
        tmp_path,
        "tasks: [{uses: a}]",
        a="tasks: [{uses: b}]",
        b="\ntasks: [{uses: a}]",
    )
    assert message == [
        "actions/b/action.yml:2:16: at /tasks/0/uses: the action uses itself: a -> b -> a"
    ]


def test_action_error_is_reported_once_in_its_own_file(tmp_path: Path) -> None:
    message = load_errors(
        tmp_path,
        "tasks: [{uses: bad}, {uses: bad, with: {x: 1}}]",
        bad="inputs: {n: {type: int, default: x}, m: {typ: int}}\ntasks:\n  - shell: {cmdd: x}\n",
    )
    assert message == [
        "actions/bad/action.yml:1:42: at /inputs/m/typ: unknown key 'typ'; did you mean 'type'?",
        "actions/bad/action.yml:3:13: at /tasks/0/shell/cmdd: unknown key 'cmdd'; "
        "did you mean 'cmd'?",
    ]


def test_become_precedence_is_playbook_then_action_then_caller(tmp_path: Path) -> None:
    inner = """\
        defaults: {become: {user: action, load_profile: true}}
        inputs: {user: {default: none of this}}
        tasks:
          - {shell: {cmd: a}}
          - {shell: {cmd: b}, become: {user: task}}
          - {shell: {cmd: c}, become: {enabled: false}}
        """
    playbook = load(
        tmp_path,
        """\
        vars: {user: kiosk, pw: p}
        defaults: {become: {user: top, password: "{{ vars.pw }}"}}
        tasks:
          - {uses: inner}
          - {uses: inner, become: {user: "{{ vars.user }}"}}
          - {uses: inner, become: false}
        """,
        inner=inner,
    )
    scopes = Scopes(Scope(vars=playbook.vars))
    actual = [render(task.become, scopes.of(task)) for task in playbook.tasks]
    inherited = {"password": "p", "load_profile": True}
    assert actual == [
        *({"user": "action", **inherited}, {"user": "task", **inherited}, None),
        *({"user": "kiosk", **inherited}, {"user": "task", **inherited}, None),
        *(None, {"user": "task"}, None),
    ]


def test_exponential_expansion_is_rejected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("preflight.project.playbook.expansion.MAX_TASKS", 1000)
    twice = {f"a{n}": f"tasks: [{{uses: a{n + 1}}}, {{uses: a{n + 1}}}]" for n in range(40)}
    (message,) = load_errors(tmp_path, "tasks: [{uses: a0}]", **twice, a40="tasks: []")
    assert "expands to more than 1000 tasks" in message


def test_too_long_a_list_is_refused_before_its_tasks_are_read(tmp_path, monkeypatch):
    monkeypatch.setattr("preflight.project.playbook.loader.MAX_TASKS", 2)
    (message,) = load_errors(tmp_path, "tasks: [1, 2, 3]")
    assert "has more than 2 tasks" in message


def test_handler_of_an_empty_action_is_skipped(tmp_path):
    text = "tasks: [{uses: empty}, {on_change: [empty], reboot: {}}]"
    (handler,) = load(tmp_path, text, empty="tasks: []").tasks
    assert handler.when is False
