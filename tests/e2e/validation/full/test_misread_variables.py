"""The expensive tests of ``../test_misread_variables.py``."""

import re

import pytest

from tests.e2e.validation.test_misread_variables import ansible as ansible
from tests.e2e.validation.test_misread_variables import run, write


def test_the_same_endpoint_and_a_host_of_our_own_pass(ansible):
    same = ["-e", "ansible_port={{ 1 }}", "-e", "ansible_ssh_host=127.0.0.1", "-t", "foyer"]
    for args in (same, ["-t", "own", "-e", "ansible_port=2", "-e", "ansible_user=a"]):
        code, text = run(ansible, "plan", *args)
        assert code == 0
        assert "warning" not in text


def test_an_unused_variable_in_another_letter_case_is_named(tmp_path):
    files = {
        "preflight.yml": "inventory: {hosts_file: hosts.csv}",
        "hosts.csv": "Name,Transport,Volume,Page,Room,Zone,PROXY,proxy\nhere,local,1,2,3,4,5,6",
        "t.j2": "{{ volume }} {{ url }} room {{ Zone }} {{ zone }} {{ proxy }}",
        "site.yml": "vars: {volume: 70, zone: 1, url: '{{ page | default(1) }}'}\n"
        f"tasks: [{{name: Write, file: {{content_template: t.j2, dest: '{tmp_path}/out'}}}}]",
    }
    write(tmp_path, files)
    code, text = run(tmp_path, "check")
    assert code == 0
    assert sorted(re.findall(r"'(\w+)' is not used", text)) == ["Page", "Volume"]


def test_a_misspelt_column_is_named(tmp_path):
    files = {
        "preflight.yml": "inventory: {hosts_file: hosts.csv}",
        "hosts.csv": "name,transport,roatte,room,Out of servcie\nhere,local,90,hall,disk",
        "site.yml": "tasks: [{debug: {msg: '{{ rotate | default(0) }} {{ zoom | default(1) }}'}}]",
    }
    write(tmp_path, files)
    code, text = run(tmp_path, "check")
    assert code == 0
    assert sorted(re.findall(r"'([\w ]+)' is not used", text)) == ["Out of servcie", "roatte"]


@pytest.mark.parametrize(("rotate", "hidden"), [("", []), ("90", ["rotate"])])
def test_a_default_hides_nothing_on_a_machine_that_skips_the_task(tmp_path, rotate, hidden):
    files = {
        "preflight.yml": "inventory: {hosts_file: hosts.csv, groups: {players: {}}}",
        "hosts.csv": "name,address,port,groups,url,rotate\n"
        f"cafe,127.0.0.1,1,,https://example.org,90\ncinema,127.0.0.1,2,players,,{rotate}",
        "films/a.mp4": "",
        "site.yml": """
become: true
tasks:
  - when: "'players' not in target.groups"
    uses: preflight/linux-kiosk
    with: {url: "{{ url }}", rotate: "{{ rotate | default(0) }}"}
  - name: Videos
    when: "'players' in target.groups"
    uses: preflight/linux-kiosk
    with: {media_folder: films}""",
    }
    write(tmp_path, files)
    code, text = run(tmp_path, "validate")
    assert (code, re.findall(r"hides the variable '(\w+)'", text)) == (0, hidden), text
