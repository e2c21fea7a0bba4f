"""Follow docs/guides/run-ansible.md and the README's Ansible role, on two machines."""

import re
import shlex
import sys
from pathlib import Path

from tests.support.jobs import needs_sandbox, run_job
from tests.support.pages import ROOT, files

pytestmark = needs_sandbox

GUIDE = "docs/guides/run-ansible.md"

# Both machines share the job's network, so each has its own web server on a port of its own.
EXISTING_PROJECT = {
    "hosts.ini": "[web]\nlobby ansible_port=2201\ncafe ansible_port=2202\n"
    "[web:vars]\nansible_host=127.0.0.1\nansible_user=deploy\n",
    "group_vars/web.yml": "greeting: Welcome\n",
    "group_vars/all/vault.yml": "pin: 4711\n",
    "vault-password": "open sesame\n",
    "ansible.cfg": "[defaults]\nvault_password_file = vault-password\n",
    "site.yml": "- {hosts: web, become: true, gather_facts: false, "
    "roles: [{role: website, tags: website}]}\n",
    "roles/website/tasks/main.yml": "- template: {src: page, dest: /srv/index.html, mode: '644'}\n",
    "roles/website/templates/page": "{{ greeting }} to the {{ inventory_hostname }}\n",
}
BEFORE = f"""
{shlex.quote(str(Path(sys.executable).with_name("ansible-vault")))} encrypt group_vars/all/vault.yml
machine lobby 2201
machine cafe 2202
on lobby busybox httpd -p 127.0.0.1:12201 -h /srv
on cafe busybox httpd -p 127.0.0.1:12202 -h /srv
"""
AFTER = """
prints 'Welcome to the cafe' on cafe cat /srv/index.html
echo Broken >roles/website/templates/page
refused halt preflight apply PLAYBOOK
prints $'Broken\\nWelcome' sort <(for pc in lobby cafe; do on $pc cut -c1-7 /srv/index.html; done)
"""
SUBSTITUTIONS = {
    "preflight apply": "apply",
    "soak: 20s": "soak: 0s",
    "localhost/": "127.0.0.1:1{{ ansible_port }}/",
}


def for_the_job(text):
    for old, new in SUBSTITUTIONS.items():
        assert old in text
        text = text.replace(old, new)
    return text


def follow(tmp_path, steps, playbook):
    """Run the steps in the existing project. Then break the role, and apply the playbook again."""
    script = "\n".join([BEFORE, *steps, AFTER.replace("PLAYBOOK", playbook)])
    job, scratch = tmp_path / "job", tmp_path / "scratch"
    for name, text in {**EXISTING_PROJECT, "job.sh": script}.items():
        (job / name).parent.mkdir(parents=True, exist_ok=True)
        (job / name).write_text(text)
    scratch.mkdir()
    run_job(job, scratch, [job])


def write_step(name, text):
    return f"printf %s {shlex.quote(text)} >{name}"


def test_guide_leads_to_a_rollout_that_stops_a_broken_role(tmp_path):
    page = for_the_job((ROOT / GUIDE).read_text("utf-8"))
    steps = [
        write_step(name, text) if name else text
        for name, text in re.findall(r"^```(?:sh|yaml file=(\S+))\n(.*?)^```", page, re.M | re.S)
    ]
    follow(tmp_path, steps, "fleet.yml")


def test_rollout_of_the_readme_stops_a_broken_role(tmp_path):
    inventory = write_step("preflight.yml", dict(files(GUIDE))["preflight.yml"])
    playbook = write_step("roles.yml", dict(files("README.md"))["roles.yml"])
    steps = for_the_job(f"{playbook}\npreflight apply roles.yml")
    follow(tmp_path, [inventory, steps], "roles.yml")
