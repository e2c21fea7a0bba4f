"""Follow docs/guides/run-ansible.md, with its files and commands, on two machines."""

import re
import shlex

import pytest

from tests.support.jobs import needs_sandbox, run_job
from tests.support.pages import ROOT
from tests.support.preloaded import HEADLESS

pytestmark = [needs_sandbox, pytest.mark.tier("full")]

# Both machines share the job's network, so each has its own web server on a port of its own.
EXISTING_PROJECT = {
    "hosts.ini": "[web]\nlobby ansible_port=2201\ncafe ansible_port=2202\n"
    "[web:vars]\nansible_host=127.0.0.1\nansible_user=deploy\n",
    "group_vars/web.yml": "greeting: Welcome\n",
    "site.yml": "- {hosts: web, become: true, gather_facts: false, roles: [page]}\n",
    "roles/page/tasks/main.yml": "- template: {src: page.j2, dest: /srv/index.html, mode: '644'}\n",
    "roles/page/templates/page.j2": "{{ greeting }} to the {{ inventory_hostname }}\n",
}
BEFORE = """
machine lobby 2201
machine cafe 2202
on lobby busybox httpd -p 127.0.0.1:12201 -h /srv
on cafe busybox httpd -p 127.0.0.1:12202 -h /srv
"""
AFTER = """
prints 'Welcome to the cafe' on cafe cat /srv/index.html
echo Broken >roles/page/templates/page.j2
refused halt preflight apply fleet.yml
prints $'Broken\\nWelcome' sort <(for pc in lobby cafe; do on $pc cut -c1-7 /srv/index.html; done)
"""
SUBSTITUTIONS = {
    "preflight apply": "apply",
    "soak: 20s": "soak: 0s",
    "localhost/": "127.0.0.1:1{{ ansible_port }}/",
}


def test_guide_leads_to_a_rollout_that_stops_a_broken_role(tmp_path):
    page = (ROOT / "docs/guides/run-ansible.md").read_text("utf-8")
    for old, new in SUBSTITUTIONS.items():
        assert old in page
        page = page.replace(old, new)
    steps = [
        f"printf %s {shlex.quote(text)} >{name}" if name else text
        for name, text in re.findall(r"^```(?:sh|yaml file=(\S+))\n(.*?)^```", page, re.M | re.S)
    ]
    job, scratch = tmp_path / "job", tmp_path / "scratch"
    for name, text in {**EXISTING_PROJECT, "job.sh": "\n".join([BEFORE, *steps, AFTER])}.items():
        (job / name).parent.mkdir(parents=True, exist_ok=True)
        (job / name).write_text(text)
    scratch.mkdir()
    run_job(job, scratch, shlex.quote(str(HEADLESS)), [job])
