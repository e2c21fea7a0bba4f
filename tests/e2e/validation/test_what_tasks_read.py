"""Every guard that reads texts sees them in every place from which a task can read one."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import pytest

from preflight.engine.preparation import Prepared, prepare
from preflight.engine.validation import all_errors, all_warnings
from preflight.plan.ansible_facts import wanted_facts
from preflight.plugins.discovery import PluginSearch
from preflight.request import Request
from preflight.secrets.whole_playbook import mask_playbook_secrets
from preflight.templating.ansible_names import FACTS
from tests.support import probe_plugin
from tests.support.command import preflight

CONFIG = """\
facts: {room: no-such-program}
secrets: {entries: {db: {file: db.age}}}
inventory:
  groups: {production: {}}
  hosts:
    - name: here
      transport: local
      groups: [production]
      vars:
        model: own
        Colour: red
        level: 1
        shade: #ff0000
"""
VARS = {"volume": 80, "flags": "--kiosk", "level": 2}
# The places that validation can see. It cannot see the file in the place "named by a fact".
PLACES = (
    "inline",
    "template file",
    "looped template",
    "host's template",
    "variable",
    "action's input",
    "plugin's config",
)


def write(folder: Path, place: str, text: str, **keys: object) -> None:
    """Write a project whose only task reads ``text`` from ``place``."""

    def writing(**params: str) -> dict[str, object]:
        return {"file": {"dest": f"{folder}/out", **params}}

    loop = writing(content_template="{{ item }}.j2", dest=f"{folder}/{{{{ item }}}}")
    task = {
        "inline": writing(content=text),
        "template file": writing(content_template="out.j2"),
        "looped template": {"for_each": ["plain", "out"], **loop},
        "host's template": writing(content_template="{{ model }}.j2"),
        "named by a fact": writing(content_template="{{ 'out' if facts.cpus else 'plain' }}.j2"),
        "variable": writing(content="{{ passed }}"),
        "action's input": {"uses": "own", "with": {"given": text}},
        "plugin's config": probe_plugin.probe(apply=f"open('{folder}/out', 'w') and ApplyResult()"),
    }[place]
    probe_plugin.write(
        folder,
        task | keys,
        vars=VARS | ({"passed": text} if place == "variable" else {}),
        plugins={"probe": {"config": {"text": text}}} if place == "plugin's config" else {},
    )
    action = {"inputs": {"given": {}}, "tasks": [writing(content="{{ given }}")]}
    (folder / "actions/own").mkdir(parents=True, exist_ok=True)
    files = {"preflight.yml": CONFIG, "actions/own/action.yml": json.dumps(action), "db.age": ""}
    for name, content in (files | {"plain.j2": "plain", "out.j2": text, "own.j2": text}).items():
        (folder / name).write_text(content)


def prepared(folder: Path, **options) -> Prepared:
    search = PluginSearch(extra=[folder / "plugins"], only_extra=True)
    return prepare(Request(playbook=folder / "site.yml", plugins=search, **options))


def error(text: str) -> Callable[[Prepared], bool]:
    return lambda ready: any(text in problem.message for problem in all_errors(ready))


def refusal(name: str) -> Callable[[Prepared], bool]:
    def finds(ready: Prepared) -> bool:
        problems = ready.warning_policy.refusal([], ready.warnings()).problems
        return any(each.name == name for each in problems)

    return finds


def warning(text: str) -> Callable[[Prepared], bool]:
    return lambda ready: any(text in each.message for each in all_warnings(ready))


def masks_db(ready: Prepared) -> bool:
    """The secret cannot be decrypted, so the attempt to mask it leaves a warning."""
    return ": db;" in mask_playbook_secrets(ready.plans, ready.vault, ready.playbook, print)


def gathers_architecture(ready: Prepared) -> bool:
    wanted = wanted_facts(ready.plans[0], ready.playbook.path)
    return "architecture" in wanted and wanted != frozenset(FACTS)


class Guard(NamedTuple):
    """A text that the guard must find, and a similar one that it must leave alone."""

    finds: Callable[[Prepared], bool]
    wrong: str
    right: str = "{{ 1 }}"
    options: dict[str, tuple[str, ...]] = {}  # noqa: RUF012
    exempt: tuple[str, ...] = ()


GUARDS = {
    "undefined secret": Guard(error("'wifi'"), "{{ secret('wifi') }}", "{{ secret('db') }}"),
    "undefined variable": Guard(error("vars.absent"), "{{ absent }}", "{{ absent | default(1) }}"),
    "masking": Guard(masks_db, "{{ secret('db') }}", options={"skip_tags": ("this",)}),
    "readable secret": Guard(
        warning("writes a secret"),
        "{{ secret('db') }}",
        exempt=("plugin's config",),  # only the plugin knows what it writes
    ),
    "secret as text": Guard(refusal("secret_as_text"), "pw=secret:db", "{# pw=secret:db #}"),
    "unknown group": Guard(
        refusal("undefined_name"),
        "{{ 'prodution' in target.groups }}",
        "{{ 'production' in target.groups }}",
    ),
    "version test": Guard(
        refusal("misread_value"),
        "{{ '1.5' is version(1.10, '>=') }}",
        "{{ '1.5' is version('1.10', '>=') }}",
    ),
    "misspelt fact": Guard(
        refusal("undefined_name"),
        "{{ facts.hostnme | default(1) }}",
        "{{ facts.hostname | default(1) }}",
    ),
    "joined string": Guard(refusal("value_is_text"), "{{ flags | join(' ') }}", "{{ flags }}"),
    "misspelt override": Guard(
        refusal("unused_override"),
        "{{ volume }}",
        "{{ volume }}{{ volme }}",
        {"overrides": ("volme=3",)},
    ),
    "joined overrides": Guard(
        refusal("unused_override"),
        "{{ zoom | default(1) }}",
        options={"overrides": ("a=1 zoom=2",)},
    ),
    "misread value": Guard(refusal("misread_value"), "{{ shade }}"),
    "letter case": Guard(warning("'Colour' is not used"), "{{ colour | default(1) }}"),
    "overridden host variable": Guard(warning("overrides the value set for"), "{{ level }}"),
    "Ansible's variable": Guard(
        warning("only defined in Ansible"), "{{ ansible_check_mode | d(1) }}"
    ),
    "choice of facts": Guard(lambda ready: ready.plans[0].needs_facts, "{{ facts.hostname }}"),
    "choice of Ansible's facts": Guard(gathers_architecture, "{{ ansible_architecture }}"),
}


@pytest.mark.full_except(
    "version test-variable",
    "letter case-plugin's config",
    "overridden host variable-action's input",
    "undefined variable-looped template",
    "misread value-template file",
)
@pytest.mark.parametrize(
    ("name", "place"),
    [(name, place) for name in GUARDS for place in PLACES if place not in GUARDS[name].exempt],
)
def test_guard_sees_the_text(tmp_path: Path, name: str, place: str) -> None:
    guard = GUARDS[name]
    for text in (guard.wrong, guard.right):
        write(tmp_path, place, text, tags=["this"])
        assert guard.finds(prepared(tmp_path, **guard.options)) == (text == guard.wrong), text


@pytest.mark.full_except("secret as text-named by a fact")
@pytest.mark.parametrize(
    ("name", "place"),
    [
        *(("failed fact", place) for place in (*PLACES, "named by a fact")),
        *(
            (name, "named by a fact")
            for name in ("secret as text", "unknown group", "version test", "misspelt fact")
        ),
        ("joined string", "named by a fact"),
    ],
)
def test_run_refuses_before_the_task_changes_anything(tmp_path: Path, name: str, place: str):
    fact = ("{{ facts.own.room }}", "{{ facts.own.room | default('Hall', true) }}")
    wrong, right = GUARDS[name][1:3] if name in GUARDS else fact
    for text in (wrong, right):
        write(tmp_path, place, text)
        done = preflight(tmp_path, "apply", "site.yml")
        assert ("--ignore-warning" in done.out) == (text == wrong), done
        assert (done.code, (tmp_path / "out").exists()) == ((1, False), (0, True))[text == right]


def test_template_file_that_only_the_run_knows_gets_facts(tmp_path: Path) -> None:
    write(tmp_path, "named by a fact", "plain")
    assert prepared(tmp_path).plans[0].needs_facts


def test_template_file_that_an_earlier_task_writes_gets_facts(tmp_path: Path) -> None:
    write(tmp_path, "template file", "plain")
    for template in tmp_path.rglob("*.j2"):
        template.unlink()
    assert prepared(tmp_path).plans[0].needs_facts


def test_fallback_in_one_items_file_does_not_excuse_another(tmp_path: Path) -> None:
    write(tmp_path, "looped template", "{{ facts.own.room }}")
    (tmp_path / "plain.j2").write_text("{{ facts.own.room or 'Hall' }}")
    assert "custom_fact_failed" in preflight(tmp_path, "apply", "site.yml").out
    assert not (tmp_path / "out").exists()


def test_each_host_is_judged_by_its_own_file(tmp_path: Path) -> None:
    write(tmp_path, "host's template", "{{ Colour }}")
    other = "    - {name: there, transport: local, vars: {model: plain}}\n"
    (tmp_path / "preflight.yml").write_text(CONFIG + other)
    assert not error("vars.Colour")(prepared(tmp_path))
    (tmp_path / "plain.j2").write_text("{{ Colour }}")
    assert error("vars.Colour is not defined on there")(prepared(tmp_path))


def test_override_may_be_meant_for_a_file_that_only_the_run_knows(tmp_path: Path) -> None:
    write(tmp_path, "named by a fact", "{{ volme }}", when="volume")
    assert not refusal("unused_override")(prepared(tmp_path, overrides=("volme=3",)))
