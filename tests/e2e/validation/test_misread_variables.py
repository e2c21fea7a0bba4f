"""Variables that would silently not do what their author meant."""

import re

import pytest

from tests.support.command import preflight

LOCAL = "inventory: {vars_dir: ., hosts: [{name: here, transport: local}]}"


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text + "\n")


def run(folder, command, *args):
    outcome = preflight(folder, command, "site.yml", *args)
    return outcome.code, outcome.out + outcome.err


@pytest.fixture
def ansible(tmp_path):
    files = {
        "preflight.yml": "inventory: {hosts_file: hosts, hosts: [{name: own, transport: local}]}",
        "hosts": "foyer ansible_host=127.0.0.1 ansible_port=1\n"
        "win ansible_host=127.0.0.1 ansible_port=1 ansible_connection=winrm ansible_user=a",
        "site.yml": "tasks: [{name: Nothing, shell: {cmd: 'true'}}]",
    }
    write(tmp_path, files)
    return tmp_path


@pytest.mark.parametrize("override", ["port=2", "ssh_host=127.0.0.2", "winrm_port=2"])
def test_another_address_or_port_is_refused(ansible, override):
    code, text = run(ansible, "apply", "-e", f"ansible_{override}")
    assert code == 2
    assert text.count("cannot redirect") == 1


@pytest.mark.parametrize("flag", ["-e", "--secret-var"])
def test_other_login_variables_warn_without_circular_advice(ansible, flag):
    names = ["ansible_user", "ansible_password", "ansible_become_pass"]
    args = [part for name in names for part in (flag, f"{name}=hunter22")]
    _, text = run(ansible, "check", "-t", "foyer", "--save", "review.json", *args)
    assert sorted(re.findall(r"(\w+) on the command .*\[ansible_setting_lost", text)) == sorted(
        names
    )
    assert "use --secret-var" not in text


TEMPLATE = """
{% if play %}a{% endif %} {{ 'b' if call else '' }} {{ group | ternary('c', 'd') }}
{% if not alias %}e{% endif %} {% if flag %}f{% endif %} {% if item.on %}g{% endif %}
{% for site in sites %}{% if site.tls | default(true) %}h{% endif %}{% endfor %}
{% if FAMILY == 'linux' %}{% if behind_fact %}i{% endif %}{% endif %}

both={{ both }}
{% if both %}j{% endif %}

{% if written %}Compression {{ written }}{% endif %}

{% if cast and cast | bool %}k{% endif %} {% if own %}l{% endif %} {# {% if cast %}m{% endif %} #}
"""


@pytest.mark.parametrize(
    ("command", "family"), [("validate", "'linux'"), ("apply", "facts.os.family")]
)
def test_a_false_word_that_acts_as_true_is_named(tmp_path, command, family):
    task = f"file: {{content_template: t.j2, dest: '{tmp_path}/out'}}, for_each: '{{{{ rows }}}}'"
    files = {
        "preflight.yml": LOCAL,
        "group_vars/all.yml": "{group: Off, Mine: no, sites: [{}, {tls: no}], rows: [{on: no}]}",
        "roles/r/defaults/main.yml": "{alias: '{{ Mine }}', own: 'no', flag: no, call: no}",
        "roles/r/templates/t.j2": TEMPLATE.replace("FAMILY", family),
        "roles/r/action.yml": f"tasks: [{{name: Write, {task}}}]",
        "site.yml": "vars: {play: no, behind_fact: no, both: no, written: no, cast: no}\n"
        "tasks: [{uses: r, with: {call: 'false'}}, {uses: r, with: {own: no}, when: false}]",
    }
    write(tmp_path, files)
    code, text = run(tmp_path, command, "-e", "flag=no")
    assert code == 0, text
    assert set(re.findall(r"(\S+) is the text", text)) == {
        *("play", "call", "group", "Mine"),
        *("rows[0].on", "sites[1].tls", "behind_fact", "both"),
    }
