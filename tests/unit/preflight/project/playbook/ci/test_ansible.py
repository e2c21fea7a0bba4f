"""Validation names our equivalent of an Ansible module or keyword."""

import re
from pathlib import Path

import pytest
import yaml

from preflight.bundles.selection import find_bundle
from preflight.module_support.params import bind
from preflight.modules import BUILTINS
from preflight.modules.service import ServiceParams
from preflight.modules.windows.scheduled_task import bind_scheduled_task
from preflight.project.playbook.ansible import KEYWORD_HINTS, MODULE_HINTS
from tests.support.site import Site, sh


def test_validate_explains_every_name_in_a_task_file(tmp_path):
    """The manual sends its readers to ``validate``, instead of listing these hints."""
    # A name that is also a built-in module, such as ``package``, gets its hint from its params.
    hints = [name for name in MODULE_HINTS | KEYWORD_HINTS if name not in BUILTINS]
    site = Site(tmp_path)
    site.write("roles/web/tasks/main.yml", "".join(f"- {name}: {{}}\n" for name in hints))
    output = site.run("validate", "roles/web/tasks/main.yml", code=2)
    assert [name for name in hints if f"{name!r} is from Ansible: " not in output] == []


@pytest.mark.parametrize(
    "name", ["ansible_processor", "ansible_processor_cores", "ansible_facts.user_uid"]
)
def test_name_that_ansible_has_is_no_typo(tmp_path, name):
    site = Site(tmp_path)
    site.playbook({"debug": {"msg": f"{{{{ {name} }}}}"}})
    output = site.run("validate", "site.yml", code=2)
    assert "define a custom fact" in output
    assert "did you mean" not in output


@pytest.mark.parametrize("mistake", [{"shell": "date"}, sh("date") | {"no_log": True}])
def test_result_of_an_invalid_task_is_not_called_undefined(tmp_path, mistake):
    site = Site(tmp_path)
    reader = {"debug": {"msg": "{{ d.stdout_lines }} {{ other }}"}}
    guarded = sh("true") | {"when": "facts.hostname == 'a' and d.rc == 0"}
    site.playbook(mistake | {"register": "d"}, reader, guarded)
    output = site.run("validate", "site.yml", code=2)
    assert re.findall(r"vars\.(\S+) is not defined", output) == ["other"]


def test_32_bit_pi_is_staged_offline(tmp_path, monkeypatch):
    site = Site(tmp_path)
    site.write("preflight.yml", "inventory: {hosts_file: hosts, vars_dir: .}")
    site.write("hosts", "pi ansible_host=127.0.0.1 ansible_port=1\n")
    site.write("host_vars/pi.yml", "platform: linux/arm7")
    site.playbook({"debug": {"msg": "a"}})
    stage = "stage", "site.yml", "--bundle-output-dir", str(tmp_path / "out")
    assert "platform of pi is not used, 'linux/arm7'" in site.run(*stage, code=2)
    site.write("host_vars/pi.yml", "platform: linux/armv7l")
    assert "leave out --with-engine" in site.run(*stage, "--with-engine", code=2)
    site.run(*stage)
    apply = "apply", "--bundle", str(tmp_path / "out"), "-t", "pi"
    assert "is for armv7l processors" in site.run(*apply, code=2)
    monkeypatch.setattr("platform.machine", lambda: "armv7l")
    assert find_bundle(tmp_path / "out", ["pi"]).name == "site-pi-linux-armv7l.zip"


def test_advice_for_variables_and_blocks_works_in_a_role_from_galaxy(tmp_path):
    page = (Path(__file__).parents[6] / "docs/start/ansible.md").read_text(encoding="utf-8")
    (recipe,) = re.findall(r"# roles/kiosk/vars/main.yml\n(.*?)```", page, re.DOTALL)
    site = Site(tmp_path)
    role = "roles/jnv.kiosk"
    site.write(f"{role}/defaults/main.yml", "kiosk_browser: chromium")
    site.write(f"{role}/vars/main.yml", recipe + "greeting: '{{ said.stdout }}'")
    site.write(f"{role}/templates/start.j2", "{{ kiosk_browser_command }} {{ true }}")
    site.write(
        f"{role}/action.yml",
        "tasks: [{shell: {script: echo hi}, register: said}, {debug: {msg: '<{{ greeting }}>'}},"
        " {uses: jnv.kiosk/part}]",
    )
    site.write(f"{role}/part/action.yml", "tasks: [file: {content_template: start.j2, dest: out}]")
    site.playbook({"uses": "jnv.kiosk"})
    assert "<hi>" in site.apply("-e", "kiosk_browser=firefox")
    assert site.read("out") == "firefox-esr --kiosk True"
    site.playbook({"uses": "jnv.kiosk/prat"})
    assert "did you mean 'jnv.kiosk/part'?" in site.run("validate", "site.yml", code=2)
    site.playbook({"uses": "example.org/org/repo"})
    assert "has no revision" in site.run("validate", "site.yml", code=2)


def test_ansibles_forms_of_extra_vars_get_a_form_that_works(tmp_path):
    site = Site(tmp_path)
    task = {"debug": {"msg": "<{{ item }}>"}, "for_each": "{{ urls }}"}
    site.playbook(task, vars={"urls": ["old"]})
    output = site.apply("-e", '{"urls":["https://a.example/?a=1"]}', code=2)
    assert "unused_override" in output
    (form,) = re.findall(r"a list as '(.*)'", output)
    assert "<b>" in site.apply("-e", form.replace("NAME", "urls"))
    assert form in site.apply("-e", '{"urls":["a"]}', code=2)
    assert "group_vars" in site.apply("-e", "@file.yml", code=2)


def test_started_is_running():
    assert bind({"name": "a", "state": "started"}, ServiceParams).state == "running"
    task = {"name": "a", "execute": "a.exe"}
    started, running = (task | {"state": state} for state in ("started", "running"))
    assert bind_scheduled_task(started) == bind_scheduled_task(running)


def test_advice_for_groups_in_a_text_keeps_the_variable(tmp_path):
    site = Site(tmp_path)
    variables = {"NAME": "video, audio"}
    site.playbook({"user": {"name": "pi", "groups": "{{ NAME }}"}}, vars=variables)
    (groups,) = re.findall(r'write "(.*)"', site.run("validate", "site.yml", code=2))
    site.playbook({"user": {"name": "pi", "groups": groups}}, vars=variables)
    site.run("validate", "site.yml")
    site.playbook({"debug": {"msg": "<{{ item }}>"}, "for_each": groups}, vars=variables)
    assert "<audio>" in site.apply()


NAMED_BY_ITEM = sh("true") | {"name": "Folder {{ d }}", "for_each": "{{ dirs }}", "loop_var": "d"}


def test_loop_var_in_a_name_is_not_refused_where_it_may_work(tmp_path):
    site = Site(tmp_path)
    site.playbook(NAMED_BY_ITEM, vars={"dirs": ["a"], "d": "all"})
    assert "Folder all" in site.apply()
    site.write("actions/a/action.yml", yaml.safe_dump({"tasks": [NAMED_BY_ITEM]}))
    site.playbook({"uses": "a", "when": "dirs is defined"})
    assert "d is not available here" in site.apply()
    site.playbook({"uses": "a", "when": "facts.hostname != ''"}, vars={"dirs": ["a"]})
    assert "did you mean" not in site.apply(code=1)
