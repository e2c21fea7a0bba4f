"""The warning appears in the projects that worked in 0.6.0 and now write something else."""

import json

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request
from preflight.warnings import Warn

DEFAULTS, VARS = "actions/a/defaults/main.yml", "actions/a/vars/main.yml"
ON_POSIX = "facts.os.family != 'windows'"
PAGE = "{{ page | default('x') }}"
MANAGED = "{{ ansible_managed | default('x') }}"


def out(content, **keys):
    return {"file": {"dest": "OUT", "content": content}, **keys}


def template(name):
    return {"file": {"dest": "OUT", "content_template": name}}


def action(*tasks, files, call=(), inputs=(), place="actions", **variables):
    own = {f"{place}/a/action.yml": {"tasks": tasks, "inputs": dict(inputs)}}
    return playbook({"uses": "a", "with": dict(call)}, files=own | files, **variables)


def playbook(*tasks, files=(), **variables):
    host = {"name": "here", "transport": "local", "vars": variables}
    return {"preflight.yml": {"inventory": {"hosts": [host]}}, "site.yml": {"tasks": tasks}} | dict(
        files
    )


HAS_PAGE = {DEFAULTS: {"page": "new"}}
NEEDS = {DEFAULTS: {"page": "new", "needed": 1}}
CHANGED = {
    "vars beat the inventory": (
        "page",
        action(out("{{ page }}"), files={VARS: {"page": 1}}, page=2),
    ),
    "default behind a filter": ("page", action(out(PAGE), files=HAS_PAGE)),
    "default in a condition": (
        "page",
        action(out("{{ page }}", when=f"{ON_POSIX} and page is defined"), files=HAS_PAGE),
    ),
    "input that was null": (
        "page",
        action(out("a{{ page }}"), files=HAS_PAGE, inputs={"page": {}}),
    ),
    "only one of two": (
        "page",
        action(out(PAGE + "{{ same | d(1) }}"), files={DEFAULTS: {"page": "new", "same": 1}}),
    ),
    "branch that needs a fact": (
        "page",
        action(
            template("t"),
            files=HAS_PAGE | {"t": "{% if facts.os.family | length < 7 %}" + PAGE + "{% endif %}"},
        ),
    ),
    "loop": (
        "list",
        action(out("{{ item }}", for_each="{{ list | d([]) }}"), files={DEFAULTS: {"list": [1]}}),
    ),
    "name in a task": ("ansible_managed", playbook(out(MANAGED, when=ON_POSIX))),
    "name in a variable": ("ansible_managed", playbook(out("{{ a }}"), a=MANAGED)),
    "name in a file": ("ansible_managed", playbook(template("t"), files={"t": MANAGED})),
    "guard further out": ("group_names", playbook(out("{{ a | d(1) }}"), a="{{ group_names }}")),
    "fact": (
        "ansible_system",
        playbook(out("{{ ansible_system }}", when="ansible_system is defined")),
    ),
    "fact in the map": ("ansible_facts", playbook(out("{{ ansible_facts.system | d(1) }}"))),
    "assertion": (
        "ansible_managed",
        playbook({"assert": {"that": ["ansible_managed is not defined"]}}, out("a")),
    ),
}
QUIET = {
    "equal vars": action(out("{{ page }}"), files={VARS: {"page": 1}}, page=1),
    "default that loses": action(out(PAGE), files=HAS_PAGE, page="own"),
    "default like the fallback": action(out(PAGE), files={DEFAULTS: {"page": "x"}}),
    "unread": action(out("a"), files={VARS: {"page": 1}}, page=2),
    "task that never runs": action(out(PAGE, when="wanted"), files=HAS_PAGE, wanted=False),
    "in roles": action(
        out(PAGE + MANAGED), files={"roles/a/defaults/main.yml": {"page": 1}}, place="roles"
    ),
    "needs a default": action(out(PAGE + MANAGED), {"debug": {"msg": "{{ needed }}"}}, files=NEEDS),
    "needs it on some": action(out(PAGE + "{{ needed }}", when=ON_POSIX), files=NEEDS),
    "needs its templates": action(template("t"), files=HAS_PAGE | {"actions/a/templates/t": PAGE}),
    "call sets a default": action(out(PAGE), files=NEEDS, call={"needed": 2}),
    "own variable": playbook(out(MANAGED), ansible_managed="own"),
    "still undefined": playbook(out("{{ ansible_user | d(1) }}{{ ansible_facts.pkg_mgr | d(1) }}")),
    "name like the fallback": playbook(out("{{ inventory_hostname | default(target.name) }}")),
    "also unguarded": playbook(out(MANAGED), {"debug": {"msg": "{{ ansible_managed }}"}}),
    "unguarded fact": playbook(out(MANAGED, when="ansible_system != ''")),
    "unused variable": playbook(out("a"), a=MANAGED),
}


def write(folder, files):
    for name, content in files.items():
        text = content if isinstance(content, str) else json.dumps(content)
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text.replace("OUT", (folder / "out").as_posix()))


def warnings(folder, files):
    write(folder, files)
    found = prepare(Request(playbook=folder / "site.yml")).warnings()
    return [warning.text for warning in found if warning.name is Warn.CHANGED_VARIABLE]


@pytest.mark.parametrize("case", CHANGED)
def test_a_changed_result_names_its_variable(tmp_path, case):
    name, files = CHANGED[case]
    assert [text.split()[0] for text in warnings(tmp_path, files)] == [name]


@pytest.mark.parametrize("case", QUIET)
def test_no_warning_if_nothing_changed_or_it_never_worked(tmp_path, case):
    assert warnings(tmp_path, QUIET[case]) == []


@pytest.mark.parametrize(
    "when", ["target.name == 'b'", "wanted", "inventory_hostname | d(1) == 'b'"]
)
def test_a_change_on_one_target_of_several_is_found(tmp_path, when):
    hosts = [
        {"name": name, "transport": "local", "vars": {"wanted": name == "b"}} for name in "abc"
    ]
    files = playbook(
        out(MANAGED, when=when), files={"preflight.yml": {"inventory": {"hosts": hosts}}}
    )
    assert warnings(tmp_path, files)[0].startswith("ansible_managed was undefined")


def test_the_warning_says_what_to_do(tmp_path):
    assert warnings(tmp_path, CHANGED["vars beat the inventory"][1]) == [
        "page had your own value up to 0.6.0, and now comes from vars/ of a: "
        "to keep the old result, remove it there; to accept the new one, ignore this warning"
    ]
