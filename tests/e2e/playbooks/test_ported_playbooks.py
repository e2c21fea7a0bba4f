"""Habits from Ansible that are valid here, but mean something else, draw a warning."""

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
