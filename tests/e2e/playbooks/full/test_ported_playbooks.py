"""The expensive tests of ``../test_ported_playbooks.py``."""

import pytest

from tests.e2e.playbooks.test_ported_playbooks import SAY, site_with
from tests.support.site import Site

FINE = [
    f"{SAY}, when: [true, 'yes', n == 2 or n == 3, st.stat.exists, run is defined, films]",
    f"{SAY}, when: \"'rc' in run and 'size' in st and 'a' in run.stdout and st.stat.mode\"",
    f"{SAY}, when: ansible_host is defined and st.size is defined",
    "debug: {msg: ansible_env}",
    f"{SAY}, when: ansible_os_family is defined and ansible_lsb.id != 'Raspbian'",
    "debug: {msg: '{{ inventory_hostname | d(1) }} {{ ansible_facts.fqdn }} {{ groups | d(1) }}'}",
    "cron: {variable: PATH, value: /opt}",
    "cron: {variable: DISPLAY, value: ':0'}",
    "stat: {path: '/srv/{{ n * 2 }}'}",
]


def test_similar_tasks_draw_none(tmp_path):
    site_with(tmp_path, FINE).run("validate", "site.yml", "--strict")


def test_yes_and_no_equal_booleans(tmp_path):
    site = Site(tmp_path)
    that = ["a == true", "a != false", "b == false", "b != true", "c != true", "c != false"]
    site.playbook({"assert": {"that": that}}, vars={"a": "yes", "b": "Off", "c": "maybe"})
    site.apply()


def test_condition_in_a_loop_item_is_not_evaluated(tmp_path):
    site = Site(tmp_path)
    site.playbook({"assert": {"that": "{{ item }}"}, "for_each": ["n == 2"]})
    assert "is a string, which is not evaluated" in site.apply(code=1)


def test_map_in_an_expression_of_preflight_1(tmp_path):
    site = Site(tmp_path)
    site.playbook(
        {"assert": {"that": "fromJSON(toJSON({a: 1, 'b': !true})) == want"}},
        vars={"want": {"a": 1, "b": False}},
    )
    site.apply()


def test_misread_names_draw_a_warning(tmp_path):
    suspect = {
        "'lobbby' in target.groups": "no group 'lobbby'; did you mean 'lobby'?",
        "'cinema' in target.groups": "no group 'cinema': correct the name",
        "facts.os.version is version(22.10, '==')": "read as 22.1: write '22.10' in quotes",
    }
    fine = [
        "env == 'prod' and target.port == 1",
        "facts.os.version is version(22.04, 'ge') or facts.os.version is version('22.10')",
        "vars.env == 'prod' and env.HOME and env[vars.env]",
        "'lobby' in target.groups and target.name == 'foyer' and target.name in 'foyers'",
    ]
    site = Site(tmp_path)
    site.write(
        "preflight.yml",
        "inventory:\n  vars: {env: prod, target: {port: 1}}\n  groups: {lobby: {}}\n"
        "  hosts: [{name: foyer, transport: local}]\n",
    )
    tasks = "".join(f'- {{{SAY}, when: "{when}"}}\n' for when in (*suspect, *fine))
    site.write("site.yml", f"tasks:\n{tasks}")
    output = site.run("validate", "site.yml", code=2)
    assert output.count("site.yml:") == len(suspect)
    for number, expected in enumerate(suspect.values(), 2):
        (line,) = (line for line in output.splitlines() if f"site.yml:{number}:" in line)
        assert expected in line


@pytest.mark.parametrize(
    ("own", "later", "warns"),
    [
        ("{}", "tasks: [{debug: {var: page}}]", True),
        ("{page: b}", "tasks: [{debug: {var: page}}]", False),
        ("{}", "tasks: [{debug: {msg: overrides only}}]", False),
        ("{}", "targets: two\ntasks: [{debug: {var: page}}]", False),
    ],
)
def test_imports_that_share_a_variable_are_refused(tmp_path, own, later, warns):
    site = Site(tmp_path)
    hosts = "[{name: one, transport: local}, {name: two, transport: local}]"
    site.write("preflight.yml", f"inventory: {{hosts: {hosts}}}")
    site.write("a.yml", "targets: one\nvars: {page: a}\ntasks: [{debug: {msg: '{{ page }}'}}]")
    site.write("b.yml", f"vars: {{page: b}}\n{later}")
    site.write("site.yml", f"import: [a.yml, b.yml]\nvars: {own}")
    output = site.run("validate", "site.yml", code=2 if warns else 0)
    assert ("vars.page: the value in b.yml wins" in output) == warns
