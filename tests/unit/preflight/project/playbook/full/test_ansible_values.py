"""The expensive tests of ``../ci/test_ansible_values.py``."""

import re

import pytest
import yaml

from tests.support.site import Site, sh

# A task, what its advice must say, and what would do harm.
ADVICE = [
    ("file: {dest: /a, state: file}", "Ansible never creates", "by default"),
    ("file: {path: /a, mode: '0600'}", "created empty", "remove it"),
    ("file: {dest: /a, state: touch}", "keeps its time", "stat"),
    ("file: {src: /b, dest: /a, state: hard}", "run ln", "symlink"),
    ("file: {dest: /a, content: b, force: yes}", "remove it", "create_only"),
    ("file: {dest: /a, content: b, force: no}", "create_only: true", "remove it"),
    ("directory: {path: /a, state: link}", "use the module 'symlink'", "ensure"),
    ("directory: {path: /a, state: touch}", "use the module 'file'", "ensure"),
    ("symlink: {path: /a, to: b, state: hard}", "run ln", "ensure"),
    ("file_line: {path: /a, line: b, insertafter: EOF}", "remove it", "`after"),
    ("file_line: {path: /a, line: b, insertbefore: EOF}", "remove it", "`before"),
    ("file_line: {path: /a, line: b, insertafter: BOF}", "before: '*'", "`after"),
    ("file_line: {path: /a, line: b, insertafter: ^a}", "fails if no line matches", "remove it"),
    ("file_line: {path: /a, line: b, backrefs: yes}", "whole line", "remove it"),
    ("file_line: {path: /a, regex: a, replace: b, after: c}", "whole file", "remove one"),
    ("blockinfile: {path: /a, marker: '# {mark} A'}", "its own marker", "remove it"),
    ("service: {name: a, daemon-reload: yes}", "reloads systemd", "valid names"),
    ("service: {name: a, scope: system}", "remove it", "user: NAME"),
    ("service: {name: a, scope: global}", "systemctl --global", "user: NAME"),
    ("service: {name: a, masked: yes}", "to disabled", "stopped"),
    ("system_package: {packages: [a], allow_downgrade: yes}", "'version'", "valid names"),
    ("system_package: {packages: [a], state: build-dep}", "apt-get build-dep", "ensure"),
    ("system_package: {packages: [a], state: fixed}", "--fix-broken", "ensure"),
    ("system_package: {deb: 'https://example.org/a.deb'}", "'download'", "valid names"),
    ("user: {name: a, home: /b, move_home: no}", "usermod --home", "remove it"),
    ("cron: {name: a, job: b}", "'* * * * *'", "remove it"),
    ("cron: {name: a, job: b, minute: 5}", "* for each", "remove it"),
    ("cron: {name: a, job: b, schedule: '@daily', env: no}", "remove it", "variable"),
    ("download: {url: 'https://example.org/a', dest: /a, force: no}", "remove it", "checksum"),
    ("authorized_key: {user: a, key: 'https://example.org/a.keys'}", "a URL is not", "remove it"),
    ("apt_key: {url: a}", "'download'", "remove it"),
    ("shell: {argv: [ls, -l]}", "first entry", "did you mean"),
    ("reboot: {msg: a}", "remove it", "valid names"),
    ("reboot: {pre_reboot_delay: 5}", "sleep", "valid names"),
    ("reboot: {post_reboot_delay: 5}", "'wait'", "valid names"),
    ("reboot: {connect_timeout: 5}", "remove it", "valid names"),
    ("reboot: {test_command: a}", "'retries'", "valid names"),
]


def test_advice_fits_the_value(tmp_path):
    site = Site(tmp_path)
    wrong = []
    for task, advice, harm in ADVICE:
        site.write("site.yml", f"tasks: [{{{task}}}]")
        output = site.run("validate", "site.yml", code=2)
        if advice not in output or re.search(rf"{re.escape(harm)}(?!\w)", output):
            wrong.append((task, output))
    assert wrong == []


def test_advice_for_state_file_leaves_a_missing_file_missing(tmp_path):
    site = Site(tmp_path)
    site.playbook({"file": {"dest": "a", "state": "file"}})
    (condition,) = re.findall(r'"(when: .*?)"', site.run("validate", "site.yml", code=2))
    guarded = {"file": {"dest": "a", "mode": "0600"}, **yaml.safe_load(condition)}
    site.playbook({"stat": {"path": "a"}, "register": "found"}, guarded)
    site.apply()
    assert site.read("a") is None
    site.write("a", "b")
    site.apply()
    assert (tmp_path / "a").stat().st_mode & 0o777 == 0o600


def test_advice_for_bof_adds_the_first_line(tmp_path):
    site = Site(tmp_path)
    params = {"path": "a", "line": "new"}
    site.playbook({"file_line": params | {"insertbefore": "BOF"}})
    (anchor,) = re.findall(r"`(.*?)`", site.run("validate", "site.yml", code=2))
    site.write("a", "\nb\n")
    site.playbook({"file_line": params | yaml.safe_load(anchor)})
    site.apply()
    assert site.read("a") == "new\n\nb\n"


@pytest.mark.parametrize("play", ["{hosts: all, tasks: []}", "import_playbook: a.yml"])
def test_plays_are_not_called_tasks(tmp_path, play):
    site = Site(tmp_path)
    site.write("site.yml", f"- {play}")
    output = site.run("validate", "site.yml", code=2)
    assert "a list of plays" in output
    assert "indent" not in output


def test_handler_of_another_role_follows_the_call_of_the_role(tmp_path):
    site = Site(tmp_path)
    site.write("roles/page/action.yml", "tasks: [file: {dest: page, content: a}]")
    site.write("roles/web/restart/action.yml", yaml.safe_dump({"tasks": [sh("echo x >>log")]}))
    site.playbook({"name": "Page", "uses": "page"}, {"uses": "web/restart", "on_change": ["Page"]})
    site.apply()
    site.apply()
    assert site.read("log") == "x\n"


def test_advice_for_latest_packages_covers_a_list_and_the_whole_system(tmp_path):
    site = Site(tmp_path)
    site.playbook({"system_package": {"name": "*", "state": "latest"}})
    output = " ".join(site.run("validate", "site.yml", code=2).split())
    assert "with 'for_each' and the name '{{ item }}' if a variable lists them" in output
    assert "for the name '*', write `upgrade: true`" in output
    latest = {"packages": [{"name": "{{ item }}", "ensure": "latest"}]}
    site.playbook(
        {"system_package": latest, "for_each": ["vim", "git"]},
        {"system_package": {"upgrade": True}},
    )
    site.run("validate", "site.yml")


def test_first_remedy_for_lines_that_add_up_takes_the_old_value_away(tmp_path):
    site = Site(tmp_path)
    params = {"path": "sshd_config", "like": "AllowUsers *", "line": "AllowUsers deploy"}
    site.write("sshd_config", "AllowUsers deploy curator\nAllowUsers deploy\n")
    site.playbook({"file_line": params})
    remedy = re.findall(r"match: (\w+)", " ".join(site.apply().split()))[0]
    site.playbook({"file_line": params | {"match": remedy}})
    site.apply()
    assert "curator" not in site.read("sshd_config")
