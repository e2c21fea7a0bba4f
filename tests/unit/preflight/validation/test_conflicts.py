"""Loop items and tasks that undo each other are found before a target is contacted."""

import pytest

from preflight.engine.preparation import prepare
from preflight.engine.validation import blocking_errors
from preflight.request import Request
from tests.support.content import public_key

ANNA, BO = public_key("anna"), public_key("bo")
FILE = "{file: {dest: /a, content: x}}"
LINE = "{file_line: {path: /a, line: y}}"


def keys(key, exclusive="true"):
    return f"{{authorized_key: {{user: u, key: {key}, exclusive: {exclusive}}}}}"


def setting(params):
    return f"{{file_key: {{path: /a, format: json, {params}}}}}"


def loop(task, items="[a, b]"):
    return f"{{for_each: {items}, {task}}}"


@pytest.fixture
def problems(tmp_path):
    def find(tasks):
        (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: h, transport: local}]}")
        (tmp_path / "site.yml").write_text(f"{{vars: {{p: /a}}, tasks: [{', '.join(tasks)}]}}")
        prepared = prepare(Request(playbook=tmp_path / "site.yml", folder=tmp_path))
        found = (blocking_errors(prepared), prepared.warnings())
        return [[problem.message for problem in problems] for problems in found]

    return find


@pytest.mark.parametrize(
    "tasks",
    [
        [keys(ANNA), FILE, keys(BO)],
        [loop(keys("'{{ item }}'")[1:-1], f"[{ANNA}, {BO}]")],
        [loop("sync: {remote_src: '/{{ item }}', dest: /films, delete: true}")],
    ],
)
def test_destructive_conflict_is_an_error(problems, tasks):
    (error,), warnings = problems(tasks)
    assert ("undoes" in error, warnings) == (True, [])


@pytest.mark.parametrize(
    ("tasks", "message"),
    [
        ([keys(ANNA, "false"), keys(BO, "false"), keys(BO)], "list all keys in one task"),
        ([keys(ANNA), keys(BO, "false")], "list all keys in one task"),
        ([FILE, LINE], "create_only"),
        ([FILE, setting("values: {a: 1}")], "create_only"),
        ([setting("values: {a: {b: 1}}"), setting("values: {a: {b: true}}")], "key a.b of /a"),
        ([setting("values: {a: {b: 1}}"), setting("remove: [a]")], "key a of /a"),
        ([loop("file_key: {path: /a.ini, values: {a: '{{ item }}'}}")], "each item undoes"),
        ([LINE, "{file: {dest: '{{ p }}', content: x}}"], "content of /a"),
        ([loop("file: {dest: /a, content: '{{ item }}'}")], "each item undoes"),
        ([loop("file_line: {path: /a, block: '{{ item }}'}")], "its own marker"),
        ([loop("file_line: {path: /a, like: 'x=*', line: 'x={{ item }}'}")], "its own like"),
        ([LINE, "{file_line: {path: /a, line: y, ensure: absent}}"], "and then removed"),
        ([loop("user: {name: u, groups: ['{{ item }}'], only_groups: true}")], "'groups' of u"),
        ([loop("symlink: {path: /a, to: '/x/{{ item }}'}")], "of /a"),
        ([loop("cron: {name: n, schedule: '@daily', job: '{{ item }}'}")], "'job' of n"),
        ([loop(r"registry: {path: 'HKLM\A', values: {v: '{{ item }}'}}")], "'data' of v"),
        ([loop("hostname: {name: '{{ item }}'}")], "'name' of the machine"),
        ([loop("system_package: {packages: [{name: a1, version: '{{ item }}'}]}", "[1, 2]")], "a1"),
        ([loop("winget_package: {packages: [{id: A.B, version: '{{ item }}'}]}")], "of A.B"),
        ([loop("chocolatey_package: {packages: [{id: vlc, version: 'v{{ item }}'}]}")], "of vlc"),
    ],
)
def test_other_conflict_is_a_warning(problems, tasks, message):
    errors, (warning,) = problems(tasks)
    assert (errors, message in warning) == ([], True), warning


@pytest.mark.parametrize(
    "tasks",
    [
        [keys(ANNA, "false"), keys(f"[{ANNA}, {BO}]"), keys(f"[{BO}, {ANNA}]")],
        [keys(ANNA), "{shell: {cmd: 'true'}}", keys(BO)],
        [FILE, FILE],
        [setting("values: {a: {b: 1}}"), setting("values: {a: {b: 1.0, c: 2}}, remove: [[a, d]]")],
        [LINE, "{file_line: {path: /a, line: z}}"],
        ["{file: {dest: /a, content: x, create_only: true}}", LINE],
        ["{directory: {path: /srv/a, ensure: absent}}", "{directory: {path: /srv/a}}"],
        [FILE, "{archive: {remote_src: /a, dest: /b}}", "{file: {dest: /a, ensure: absent}}"],
        [FILE, "{when: \"facts.os.family == 'linux'\", file: {dest: /a, content: y}}"],
        [loop("when: \"item == 'a'\", file: {dest: /a, content: '{{ item }}'}")],
        [loop("file: {dest: '/{{ target.name }}{{ item }}', content: '{{ item }}'}")],
        ["{chocolatey_package: {packages: [{id: vlc}, {id: git, ensure: absent}]}}"],
        [loop("chocolatey_package: {packages: [{id: '{{ item }}', version: '1{{ item }}'}]}")],
        [loop("user: {name: u, groups: ['{{ item }}']}")],
        [loop("sync: {remote_src: '/{{ item }}', dest: /films}")],
    ],
)
def test_deliberate_sequence_is_accepted(problems, tasks):
    assert problems(tasks) == [[], []]


def test_spellings_of_a_path_are_one_subject(problems):
    _, (warning,) = problems([FILE, "{file: {dest: /./a, content: y}}"])
    assert "undoes" in warning
