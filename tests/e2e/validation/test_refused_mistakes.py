"""A certain mistake in a playbook or in ``-e`` refuses the run, and a similar correct one runs."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request
from tests.support.command import preflight

CONFIG = """\
facts: {screen: echo 1}
secrets: {entries: {db: {file: db.age}}}
inventory:
  groups: {production: {}, other: {}}
  hosts:
    - {name: here, transport: local, groups: [production]}
    - {name: there, transport: local, groups: [other], vars: {volumes: 1, flags: [a, b]}}
"""
VARS = "{volume: 80, port: 1, zoom: 1.50, pad: '0', flags: --kiosk, test: free > 10, word: a}"
ACTION = "inputs: {level: {default: 80}}\ntasks:\n  - debug: {msg: '{{ level }}'}\n"


class Case(NamedTuple):
    """A task, which follows one that registers ``s`` and ``r``, and the run's ``-e``."""

    task: str
    overrides: tuple[str, ...] = ()
    variables: str = VARS


def when(condition: str) -> Case:
    return Case(f'{{when: "{condition}", debug: {{msg: a}}}}')


def say(expression: str, *overrides: str) -> Case:
    return Case(f'{{debug: {{msg: "{{{{ {expression} }}}}"}}}}', overrides)


def of_player(expression: str, *overrides: str) -> Case:
    variables = "{player: {volume: 80, left: {volume: 1}}}"
    return say(expression, *overrides)._replace(variables=variables)


def content(text: str, variables: str = VARS) -> Case:
    return Case(f'{{file: {{dest: OUT, content: "{text}"}}}}', variables=variables)


def write(folder: Path, case: Case) -> None:
    (folder / "preflight.yml").write_text(CONFIG)
    (folder / "actions/own").mkdir(parents=True, exist_ok=True)
    (folder / "actions/own/action.yml").write_text(ACTION)
    (folder / "site.yml").write_text(
        f"vars: {case.variables}\ntasks:\n"
        f"  - {{stat: {{path: {folder}/missing}}, register: s}}\n"
        f"  - {{directory: {{path: {folder}/made}}, register: r}}\n"
        f"  - {case.task.replace('OUT', str(folder / 'out'))}\n"
    )


def refusals(folder: Path, *overrides: str, **options) -> list[str]:
    """Return the names of the warnings that would refuse a run on the host ``here``."""
    request = Request(
        playbook=folder / "site.yml", targets=("here",), overrides=overrides, **options
    )
    prepared = prepare(request)
    return [each.name for each in prepared.warning_policy.refusal([], prepared.warnings()).problems]


@pytest.mark.parametrize(
    ("name", "case"),
    [
        ("constant_condition", when("word == 'a' or 'b'")),
        ("constant_condition", when("[port > 1, port < 5]")),
        ("constant_condition", when("facts.os.family == 'Linux'")),
        ("constant_condition", when("facts.os.name == 'Ubuntu'")),
        ("constant_condition", when("facts.os.arch == 'x86_64'")),
        ("constant_condition", when("s.stat.isdir is defined")),
        ("constant_condition", when("s and r.changed")),
        ("", when("s and s.exists")),
        ("", when("s.stat.isdir is defined and s.stat.isdir")),
        ("", when("facts.os.family == 'freebsd'")),
        ("", when("facts.os.package_manager == 'apk'")),
        ("", when("facts.os.name == 'openEuler'")),
        ("", when("facts.os.arch == 'amd64' or facts.os.arch == 'x86_64'")),
        ("unused_override", say("volume", '{"volume": "a=b"}')),
        ("unused_override", say("rotation | default(0)", "rotaton=90")),
        ("", say("volume", "volme=3", "volume=3")),
        ("", say("port", "volme=3")),
        ("", say("port", "part=3")),
        ("", say("word", "word=quiet splash volume=3")),
        ("", say("word", "word=user=ada port=2")),
        ("", say("word", "word=quiet port=2", "port=3")),
        ("", say("facts.own.screen2 | default(1)")),
        ("", say("facts.host | default(1)")),
        ("unused_override", say("port", "Port=3")),
        ("", when("'productive' not in target.groups")),
        ("unused_override", of_player("player.volume", "player.volme=3")),
        ("unused_override", of_player("player.left.volume", "player.left.volme=3")),
        ("unused_override", of_player("player.speed | default(1)", "player.speeed=3")),
        ("", of_player("player.volume", "player.volume=3", "player.volme=3")),
        ("", of_player("player.volume ~ player.volumes", "player.volumes=3")),
        ("", of_player("player.volume ~ player | tojson", "player.volumes=3")),
        ("", of_player("player.volume ~ player.items() | list", "player.volumes=3")),
        ("", of_player("player.left", "player.volme=3")),
        ("", content(r"x:\tleft\ny:\ttop\n")),
        ("lost_backslashes", content(r"folder=C:\temp\n")),
        ("", Case("{uses: own, name: 'Set {{ level }}'}", ("level=3",))),
        ("undefined_name", say("facts.own.scren | default(1)")),
        ("undefined_name", say("r.chnged | default(false)")),
        ("undefined_name", when("r.reboot_required | default(false)")),
        ("", say("r.msg | default('')")),
        ("", when("facts.own.room is defined and facts.own.room == 'a'")),
        ("", say("ansible_env.HOME | default('/')")),
        ("value_is_text", say("flags | join(' ')")),
        ("value_is_text", say("count * 2", "count=3")),
        ("value_is_text", say("gain * 2", "gain=1,5")),
        ("value_is_text", say("flags | sort")),
        ("value_is_text", say("flags | default([]) | map('upper') | join(' ')")),
        ("value_is_text", content("{% for flag in flags %}{{ flag }} {% endfor %}")),
        ("", content("{% for letter in flags | list %}{{ letter }} {% endfor %}")),
        ("", content("{% for flag in flags.split(',') %}{{ flag }} {% endfor %}")),
        ("", say("flags | reject('eq', '-') | map('upper') | join('')")),
        ("", say("flags | batch(2) | map('join') | join(':')")),
        ("", say("flags if flags is string else flags | join(' ')")),
        ("", Case("{when: flags is not string, debug: {msg: \"{{ flags | join(' ') }}\"}}")),
        ("secret_as_text", content("secret: db")),
        ("secret_as_text", content("{{ url }}", "{url: 'pg://app:secret:db@host'}")),
        ("", content("a", "{url: 'pg://app:secret:db@host'}")),
        ("secret_as_text", content("PGPASSWORD='secret:db' psql")),
        ("secret_as_text", content("password = secret:db")),
        ("secret_as_text", content(r"db:\n  - password: secret:db\n")),
        ("secret_as_text", content(r"{\"user\": 1, \"password\": \"secret:db\"}")),
        ("secret_as_text", content(r"secret:db\n")),
        ("", content("echo 'using secret:db'")),
        ("", content("echo 'missing: secret:db'")),
        ("", content(r"set -e\n  Write-Host 'Reading secret:db now'")),
        ("secret_as_text", content("requirepass secret:db")),
        ("secret_as_text", content("mysql --password secret:db")),
        ("secret_as_text", content("Authorization: Bearer secret:db")),
        ("secret_as_text", content("echo secret:db | passwd --stdin kiosk")),
        ("secret_as_text", content("echo 'password = secret:db' >app.ini")),
        ("", content("client_secret:db")),
        ("", content(r"kind: a\nsecret: db")),
        ("", Case("{debug: {msg: 'set secret:db first'}}")),
        ("", Case("{assert: {that: true, fail_msg: 'set secret:db first'}}")),
        ("lost_backslashes", content("{{ path }}", r'{path: "C:\temp"}')),
        ("", content("{{ path }}", r'{path: "C:\temp"}')._replace(overrides=("path=a",))),
        ("", content("a", r'{path: "C:\temp"}')),
    ],
)
def test_only_a_certain_mistake_is_refused(tmp_path: Path, name: str, case: Case) -> None:
    write(tmp_path, case)
    assert refusals(tmp_path, *case.overrides) == ([name] if name else [])


def test_misspelt_key_is_found_in_a_template_file(tmp_path: Path) -> None:
    write(
        tmp_path, Case("{file: {dest: OUT, content_template: t.j2}}", (), "{player: {volume: 1}}")
    )
    (tmp_path / "t.j2").write_text("{{ player.volume }}")
    assert refusals(tmp_path, "player.volme=3") == ["unused_override"]
    assert refusals(tmp_path, "player.volume=3") == []


def test_variable_that_only_an_excluded_task_reads_refuses_nothing(tmp_path: Path) -> None:
    write(tmp_path, Case("{tags: [a], debug: {msg: '{{ path }}'}}", (), r'{path: "C:\temp"}'))
    assert refusals(tmp_path) == ["lost_backslashes"]
    assert refusals(tmp_path, skip_tags=("a",)) == []


def test_template_may_convert_a_variable_or_reuse_a_name(tmp_path: Path) -> None:
    write(tmp_path, Case("{file: {dest: OUT, content_template: t.j2}}"))
    (tmp_path / "t.j2").write_text(
        "{% set zoom = zoom | float %}{{ zoom * 2 }}"
        "{% for target in [{'host': 1}] %}{{ target.host | default(2) }}{% endfor %}"
    )
    assert refusals(tmp_path) == []


@pytest.mark.parametrize(
    ("message", "overrides", "is_refused"),
    [("{{ folder }}", (), True), ("{{ folder }}", ("folder=b",), False), ("folder", (), False)],
)
def test_two_imports_clash_only_if_both_read_the_variable(tmp_path, message, overrides, is_refused):
    (tmp_path / "preflight.yml").write_text(CONFIG)
    (tmp_path / "site.yml").write_text("import: [a.yml, b.yml]")
    for name, text in (("a", message), ("b", "{{ folder }}")):
        playbook = f"vars: {{folder: {name}}}\ntasks: [{{name: {name}, debug: {{msg: '{text}'}}}}]"
        (tmp_path / f"{name}.yml").write_text(playbook)
    assert refusals(tmp_path, *overrides) == ["hidden_variable"] * is_refused


def test_unexpanded_path_is_refused_on_any_host_that_runs_the_action(tmp_path: Path) -> None:
    hosts = [
        {"name": name, "transport": "local", "vars": {"to": path}}
        for name, path in (("a", "/srv/a"), ("b", "~/a"), ("c", "/srv/c"))
    ]
    (tmp_path / "preflight.yml").write_text(f"inventory: {{hosts: {hosts}}}")
    use = "uses: preflight/git-sync, with: {repo: /none, dest: '{{ to }}'}"
    (tmp_path / "site.yml").write_text(f"tasks: [{{{use}}}]")
    outcome = preflight(tmp_path, "check", "site.yml")
    assert (outcome.code, "--ignore-warning unexpanded_variable" in outcome.err) == (2, True)
    (tmp_path / "site.yml").write_text(f"tasks: [{{{use}, when: to != '~/a'}}]")
    assert preflight(tmp_path, "validate", "site.yml").code == 0


def test_assert_fails_for_a_condition_in_a_variable(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text(CONFIG)
    for condition, code in (("test", 1), ("test != ''", 0)):
        tasks = f'[{{assert: {{that: "{condition}"}}}}, {{directory: {{path: {tmp_path}/made}}}}]'
        (tmp_path / "site.yml").write_text(f"vars: {VARS}\ntasks: {tasks}")
        outcome = preflight(tmp_path, "apply", "site.yml", "-t", "here")
        assert (outcome.code, "[constant_condition]" in outcome.out) == (code, code == 1)
        assert (tmp_path / "made").exists() is (code == 0)
