"""The expensive tests of ``../test_way_in.py``."""

import re

import pytest

from tests.e2e.ansible.test_way_in import TASK
from tests.support.pages import blocks


def test_example_of_the_reference_registers_a_result(site):
    (example,) = (it for it in blocks("docs/reference/ansible-plugin.md", "yaml") if "logs" in it)
    site.write("site.yml", "tasks:\n" + example.replace("/var/log/player", "THERE"))
    assert "0 old logs" in site.run("apply", "site.yml")


def offered(site, file):
    """Return the first advice of ``validate`` that can be pasted."""
    first_error = site.run("validate", file, code=2).splitlines()[0]
    return re.findall(r"`([^`]+)`", first_error)[0]


@pytest.mark.parametrize("file", ["play.yml", "setup.yml", "roles/web/tasks/main.yml"])
def test_offer_for_an_ansible_file(site, file):
    is_playbook = file == "play.yml"
    site.write(
        file, f"- {{hosts: all, become: true, tasks: [{TASK}]}}" if is_playbook else f"- {TASK}"
    )
    site.write("site.yml", offered(site, file))
    site.run("apply", "site.yml")
    assert site.made() == {"made": "hello"}


@pytest.mark.parametrize(
    "task",
    [
        pytest.param("uses: web", id="role"),
        pytest.param("assemble: {src: THERE/parts, dest: THERE/made, mode: 0644}", id="key"),
        pytest.param("ansible.builtin.assemble: src=THERE/parts dest='THERE/made'", id="key=value"),
        pytest.param(
            "module: ansible.builtin.assemble, params: {src: THERE/parts, dest: THERE/made}",
            id="module",
        ),
        pytest.param("import_tasks: setup.yml", id="import_tasks"),
    ],
)
def test_offer_for_a_task(site, task):
    for file in ("roles/web/tasks/main.yml", "setup.yml"):
        site.write(file, f"- {TASK}")
    (site.there / "parts").mkdir()
    (site.there / "parts/a").write_text("hello")
    site.write("site.yml", f"tasks: [{{{task}}}]")
    site.write("site.yml", f"tasks:\n  - {offered(site, 'site.yml')}")
    site.run("apply", "site.yml")
    assert site.made() == {"made": "hello"}


def test_offer_does_not_repeat_a_password(site):
    site.write("site.yml", "tasks: [uri: {url: 'http://127.0.0.1', url_password: rosebud}]")
    output = site.run("validate", "site.yml", code=2)
    assert "move its params into 'args'" in output
    assert "rosebud" not in output


def test_refusal_comes_before_the_first_change_and_its_fix_works(site):
    site.write("roles/web/tasks/main.yml", "- copy: {dest: THERE/made, content: '{{ word }}'}")
    site.write("roles/web/defaults/main.yml", "word: default")
    playbook = (
        "vars: {word: hello}\ntasks:\n- file: {dest: THERE/first, content: a}\n"
        "- module: ansible\n  params:\n    roles: [web]\n"
    )
    site.write("site.yml", playbook)
    output = site.run("apply", "site.yml", code=2)
    assert "roles/web/tasks/main.yml:1" in output
    assert site.made() == {}
    (fix,) = re.findall(r"`([^`]+)`", output)
    site.write("site.yml", f"{playbook}    {fix}")
    site.run("apply", "site.yml")
    assert site.made() == {"first": "a", "made": "hello"}
