"""Advice for a param of Ansible is true for the value that the task gives it."""

import re

import pytest
import yaml

from tests.support.site import Site, sh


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


def test_first_remedy_for_an_ambiguous_line_keeps_the_other_match(tmp_path):
    site = Site(tmp_path)
    params = {"path": "a", "regex": "^port", "line": "port=2"}
    site.write("a", "port_range=1\nport=1\n")
    site.playbook({"file_line": params})
    remedy = re.findall(r"match: (\w+)", " ".join(site.apply().split()))[0]
    site.playbook({"file_line": params | {"match": remedy}})
    assert "ambiguous_line" not in site.apply()
    assert site.read("a") == "port_range=1\nport=2\n"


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
