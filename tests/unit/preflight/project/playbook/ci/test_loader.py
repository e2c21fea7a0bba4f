from __future__ import annotations

from pathlib import Path
from textwrap import dedent

import msgspec
import pytest

from preflight.errors import ConfigError
from preflight.module_support.builtin import Builtin
from preflight.project.playbook.model import Playbook
from tests.support.playbooks import load_playbook


class RunParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    cmd: str
    args: list[str | int] = []
    count: int = 0
    loud: bool = False

    def __post_init__(self) -> None:
        if self.loud and self.count:
            raise ValueError("loud and count can't both be given")


class MakeParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    path: str


BUILTINS = {"run": Builtin(RunParams, None), "make": Builtin(MakeParams, None)}


def load(tmp_path: Path, text: str) -> Playbook:
    path = tmp_path / "play.yml"
    path.write_text(dedent(text), encoding="utf-8")
    return load_playbook(path, builtins=BUILTINS, find_action=Path)


def problems(tmp_path: Path, text: str) -> list[str]:
    with pytest.raises(ConfigError) as caught:
        load(tmp_path, text)
    return [str(problem).replace(f"{tmp_path}/", "") for problem in caught.value.problems]


def test_a_task_is_read_with_all_its_keys(tmp_path: Path) -> None:
    playbook = load(
        tmp_path,
        """\
        name: whole
        vars: {a: 1}
        plugins: {sync: {config: {k: v}}}
        tasks:
          - name: First {{ vars.a }}
            id: one
            run: {cmd: x, args: [1, "{{ vars.a }}"], count: "{{ vars.a }}"}
            when: vars.a == 1
            tags: [t]
            ignore_errors: true
            become: true
            timeout: 1m30s
          - module: sync
            params: {anything: {goes: [1]}}
            depends_on: [one]
        """,
    )
    first, second = playbook.tasks
    assert (playbook.name, playbook.vars) == ("whole", {"a": 1})
    assert playbook.plugins == {"sync": {"k": "v"}}
    assert (first.key, first.id, first.module) == ("first-vars-a", "one", "run")
    assert first.params == {"cmd": "x", "args": [1, "{{ vars.a }}"], "count": "{{ vars.a }}"}
    assert (first.when, first.tags, first.ignore_errors) == ("vars.a == 1", ["t"], True)
    assert (first.become, first.timeout, first.line) == ({}, 90.0, 5)
    assert (second.name, second.key, second.depends_on) == ("sync", "sync", ["first-vars-a"])
    assert second.become is None


@pytest.mark.parametrize("text", ["", "# nothing\n", "tasks:\n", "name: x\n"])
def test_an_empty_playbook_has_no_tasks(tmp_path: Path, text: str) -> None:
    playbook = load(tmp_path, text)
    assert playbook.tasks == []
    assert playbook.name in ("play", "x")


def test_all_problems_are_reported_in_file_order(tmp_path: Path) -> None:
    *others, unknown, when = problems(
        tmp_path,
        """\
        nam: x
        tasks:
          - run: {cmd: 5, loud: yes, cout: 1}
          - name: B
            depends_on: [A]
            make: {}
          - shel: {cmd: x}
            run: {cmd: x}
            when: "{{ vars.a ++ }}"
        """,
    )
    assert others == [
        "play.yml:1:1: at /nam: unknown key 'nam'; did you mean 'name'?",
        "play.yml:3:16: at /tasks/0/run/cmd: must be a string, got a number; put it in quotes",
        "play.yml:3:25: at /tasks/0/run/loud: must be true or false, got 'yes'; "
        "only true and false are booleans",
        "play.yml:3:30: at /tasks/0/run/cout: unknown key 'cout'; did you mean 'count'?",
        "play.yml:5:18: at /tasks/1/depends_on/0: unknown task 'A'",
        "play.yml:6:11: at /tasks/1/make: the key 'path' is missing",
    ]
    assert unknown.startswith("play.yml:7:5: at /tasks/2/shel: unknown key 'shel'; valid names: ")
    assert when.startswith("play.yml:9:11: at /tasks/2/when: {{ vars.a ++ }}: unexpected")


def test_template_in_a_literal_field_is_rejected(tmp_path: Path) -> None:
    text = """\
        name: Base for {{ vars.site }}
        tasks:
          - {run: {cmd: x}, tags: [a, "{{ vars.site }}"]}
        """
    assert problems(tmp_path, text) == [
        "play.yml:1:7: at /name: templates are not allowed here: use a literal value",
        "play.yml:3:31: at /tasks/0/tags/1: templates are not allowed here: use a literal value",
    ]


@pytest.mark.parametrize(
    ("task", "expected"),
    [
        ("{name: x}", "has no module: use one of make, run"),
        ("{run: {cmd: x}, make: {path: x}}", "has several modules (run, make)"),
        ("{module: run, run: {cmd: x}}", "has both 'module' and 'run'"),
        ("{run: {cmd: x}, params: {a: 1}}", "put the params under 'run'"),
        ("{params: {a: 1}}", "has no module"),
        ("{run: }", "must be a map, got no value"),
        ("{module: run, params: {cmdd: x}}", "unknown key 'cmdd'; did you mean 'cmd'?"),
        ("{run: {cmd: x, count: 1x3}}", "must be an integer, got '1x3'"),
        ("{run: {cmd: x}, concurrency: '1001'}", "an integer from 1 to 1000, got 1001"),
        ("{run: {cmd: x, count: 007}}", "write 7, without quotes"),
        ("{run: {cmd: x, loud: true, count: 1}}", "loud and count can't both be given"),
        ("{run: {cmd: x}, timeout: 5}", "must be a duration such as 90s"),
        ("{run: {cmd: x}, tags: {a: b}}", "must be a list or a string"),
        ("{run: {cmd: x}, for_each: a b}", "must be a template that yields a list"),
        ("{run: {cmd: x}, ignore_errors: '{{ vars.x }}'}", "templates are not allowed here"),
        (
            "{run: {cmd: x}, depends_on: [x], name: x}",
            "dependency cycle: x -> x; remove one depends_on",
        ),
        ("{run: {cmd: x}, become: {usr: x}}", "unknown key 'usr'; did you mean 'user'?"),
        ("{run: {cmd: x}, when: }", "/when: is empty: set a value, or remove the key"),
        ("{run: {cmd: x}, for_each: }", "/for_each: is empty: set a value"),
        ("{run: {cmd: x}, when: []}", "/when: is empty: set a value"),
        ("{run: {cmd: x}, when: [a, 'b +']}", "/when/1: {{ b + }}: unexpected"),
        ("{run: {cmd: x}, when: [a, [b]]}", "/when/1: must be a condition"),
        ("{run: {cmd: x}, when: ['a && b', c is defined]}", "cannot be combined"),
        ("{run: {cmd: x}, targets: a}", "only a playbook has targets"),
        ("5", "must be a map, got 5"),
        ("{run: {cmd: '{{ vars.x + }}'}}", "unexpected"),
    ],
)
def test_invalid_task_is_reported(tmp_path: Path, task: str, expected: str) -> None:
    assert expected in "\n".join(problems(tmp_path, f"tasks: [{task}]"))


def test_ambiguous_reference_lists_both_lines(tmp_path: Path) -> None:
    message = problems(
        tmp_path,
        """\
        tasks:
          - {name: a, run: {cmd: x}}
          - {name: a, run: {cmd: x}}
          - {name: b, run: {cmd: x}, depends_on: [a]}
        """,
    )
    assert message == [
        "play.yml:4:43: at /tasks/2/depends_on/0: "
        "'a' matches the tasks at line 2 and line 3: refer to one by id"
    ]


def test_two_tasks_with_one_id_are_refused(tmp_path: Path) -> None:
    text = "tasks:\n  - {id: a, run: {cmd: x}}\n  - {id: a, run: {cmd: x}}\n"
    assert "is already used at line 2" in problems(tmp_path, text)[0]


def test_two_tasks_may_share_a_name(tmp_path: Path) -> None:
    text = "tasks:\n  - {name: a, run: {cmd: x}}\n  - {name: a, run: {cmd: x}}\n"
    assert [task.key for task in load(tmp_path, text).tasks] == ["a", "a-2"]


def test_become_is_inherited_overridden_and_switched_off(tmp_path: Path) -> None:
    playbook = load(
        tmp_path,
        """\
        defaults: {become: {user: alice, load_profile: true}}
        tasks:
          - {run: {cmd: x}}
          - {run: {cmd: x}, become: {user: bob, enabled: true}}
          - {run: {cmd: x}, become: {enabled: "false", user: x}}
          - {run: {cmd: x}, become: false}
          - {run: {cmd: x}, become: {}}
        """,
    )
    assert [task.become for task in playbook.tasks] == [
        {"user": "alice", "load_profile": True},
        {"user": "bob", "load_profile": True},
        None,
        None,
        {"user": "alice", "load_profile": True},
    ]


def test_document_must_be_a_map(tmp_path: Path) -> None:
    assert problems(tmp_path, "- run: {cmd: x}\n") == [
        "play.yml:1:1: a playbook must be a map, got a list: indent the list under 'tasks:'"
    ]
    assert problems(tmp_path, "x") == ["play.yml:1:1: must be a map, got 'x'"]


def test_misspelt_module_is_reported_once(tmp_path: Path) -> None:
    assert problems(tmp_path, "tasks: [{name: x, mak: {path: x}}]") == [
        "play.yml:1:19: at /tasks/0/mak: unknown key 'mak'; did you mean 'make'?"
    ]


def test_overindented_task_key_gets_a_hint(tmp_path: Path) -> None:
    (message,) = problems(tmp_path, "tasks: [{run: {cmd: x, when: a}}]")
    assert message.endswith("unknown key 'when': it belongs next to 'run', not under it")


def test_unindented_params_are_reported_once(tmp_path: Path) -> None:
    assert problems(tmp_path, "tasks: [{run: , cmd: x}]") == [
        "play.yml:1:17: at /tasks/0/cmd: unknown key 'cmd': indent it under 'run'"
    ]


def test_foreign_loop_key_is_reported_once(tmp_path: Path) -> None:
    assert problems(tmp_path, "tasks: [{loop: [a], run: {cmd: '{{ item }}'}}]") == [
        "play.yml:1:10: at /tasks/0/loop: unknown key 'loop': write `for_each: [a, b]`"
    ]


def test_keys_of_other_tools_get_hints(tmp_path: Path) -> None:
    assert problems(tmp_path, "hosts: all\ntasks: [{run: {cmd: x}, roles: a}]") == [
        "play.yml:1:1: at /hosts: unknown key 'hosts': write 'targets' above 'tasks'; "
        "preflight.yml lists the groups and hosts",
        "play.yml:2:25: at /tasks/0/roles: unknown key 'roles': "
        "to run a role unchanged, write the task "
        "`{module: ansible, params: {roles: [NAME]}}`; or make the role an action and call it with "
        "'uses'",
    ]


@pytest.mark.parametrize(("on", "off"), [("'true'", "'false'"), ("'True'", "'FALSE'"), (1, 0)])
def test_become_accepts_the_same_booleans_as_other_keys(tmp_path, on, off):
    values = ("null", off, f"{{enabled: {off}}}")
    tasks = "".join(f"\n- {{run: {{cmd: x}}, become: {value}}}" for value in values)
    playbook = load(tmp_path, f"become: {on}\ntasks:{tasks}")
    assert [task.become for task in playbook.tasks] == [{}, None, None]
