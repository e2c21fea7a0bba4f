"""Habits from Ansible that are valid here, but mean something else, draw a warning."""

import pytest

from tests.support.command import preflight
from tests.support.site import Site

HEAD = """\
vars: {n: 1, films: [a, b], ansible_host: set}
tasks:
  - {stat: {path: /nowhere}, register: st}
  - {shell: {cmd: "true"}, register: run}
"""
SAY = "debug: {msg: a}"
SUSPECT = {
    f"{SAY}, when: ansible_pkg_mgr is defined": "ansible_pkg_mgr is only defined in Ansible",
    "debug: {msg: '{{ ansible_facts.env | d(1) }}'}": "write `env`",
    "file: {dest: /a, content_template: a.j2}": "ansible_facts.mounts is only defined in Ansible",
    f"{SAY}, when: \"'n == 2'\"": "the text 'n == 2' is always true",
    "assert: {that: [n == 1, \"'n == 3'\"]}": "the text 'n == 3' is always true",
    f"{SAY}, when: [n > 0, n == 2 or 3]": "3 alone is always true",
    f"{SAY}, when: '(n == 2, n == 3)'": "a list inside a condition",
    f"{SAY}, when: not st.stat": "st.stat is always true: test st.exists",
    f"{SAY}, when: run": "the result run is always true",
    f"{SAY}, when: run == '1.9'": "compare a field, such as run.stdout",
    f"{SAY}, when: \"'1.9' in run\"": "compare a field, such as run.stdout",
    f"{SAY}, when: \"run not in ['a']\"": "compare a field, such as run.stdout",
    f"{SAY}, when: run.rc == 0 or st.exsts": "no field exsts; did you mean 'exists'?",
    f"{SAY}, when: st.stat.pw_name == 'a'": "no field pw_name: see preflight help stat",
    f"{SAY}, when: st.stat.isdir is defined": "defined even for a missing path",
    "cron: {variable: PATH, value: '/opt:$PATH'}": "cron does not expand $PATH",
    "stat: {path: /srv/*.mp4}": "not a wildcard",
    f"{SAY}, when: target.groups == 'lobby'": "write 'lobby' in target.groups",
}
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


def site_with(folder, tasks):
    site = Site(folder)
    site.write("a.j2", "{{ ansible_facts['mounts'] | default([]) }}")
    site.write("site.yml", HEAD + "".join(f"  - {{{task}}}\n" for task in tasks))
    return site


def test_each_habit_draws_one_warning(tmp_path):
    output = site_with(tmp_path, SUSPECT).run("validate", "site.yml", code=2).splitlines()
    numbers = {}
    for number, expected in enumerate(SUSPECT.values(), HEAD.count("\n") + 1):
        numbers.setdefault(expected, []).append(number)
    for expected, (first, *others) in numbers.items():
        (line,) = (line for line in output if f"site.yml:{first}:" in line)
        assert expected in line
        assert not others or f"and {len(others)} more: " in line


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


def test_empty_assertion_is_called_empty(tmp_path):
    site_with(tmp_path, ["assert: {that: ''}"])
    assert "is empty: write an expression" in preflight(tmp_path, "validate", "site.yml").err


def test_one_cron_variable_with_two_values_draws_a_warning(tmp_path):
    site = site_with(tmp_path, [f"cron: {{variable: A, value: {value}}}" for value in "ab"])
    assert "both set the 'value' of A" in site.run("validate", "site.yml")


def test_range_up_to_sunday_is_explained(tmp_path):
    site_with(tmp_path, ["cron: {name: a, schedule: 0 8 * * sat-sun, job: a}"])
    assert "as in 6-7" in preflight(tmp_path, "validate", "site.yml").err


def test_unread_group_vars_are_refused(tmp_path):
    site = site_with(tmp_path, [])
    site.write("group_vars/all.yml", "page: map")
    for config in ("{}", "inventory: {hosts: [{name: a, transport: local}]}"):
        site.write("preflight.yml", config)
        assert "are not read: add it to vars_dir" in site.run("validate", "site.yml", code=2)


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
