"""The expensive tests of ``../test_checks.py``."""

import grp
import hashlib
import json
import os
import pwd

import pytest

from tests.e2e.playbooks.test_checks import site as site
from tests.support.site import sh

WRITE = {"name": "Write", "file": {"dest": "new", "content": "1"}}
LOOK = {"name": "Look", "stat": {"path": "new"}, "register": "new"}


def shown(site, *args):
    """Run a command, and return the target and text of each message of ``debug``."""
    lines = site.run(*args, "site.yml", "--output", "json").splitlines()
    events = [json.loads(line) for line in lines if line.startswith("{")]
    infos = [event for event in events if event.get("level") == "info" and event.get("task")]
    return [(info["target"], f"{info['summary']}\n{info.get('detail', '')}") for info in infos]


@pytest.mark.parametrize("command", ["check", "apply"])
def test_assert_names_the_first_false_condition(site, command):
    that = ["{{ 1 < 2 }}", True, "size is defined", "size > 1"]
    site.playbook({"assert": {"that": that, "fail_msg": "set it for {{ target.name }}"}})
    assert "size is defined is false: set it for here" in site.run(command, "site.yml", code=1)
    site.playbook({"assert": {"that": that}}, vars={"size": 1})
    assert "size > 1 is false" in site.run(command, "site.yml", code=1)
    site.playbook({"assert": {"that": that}}, vars={"size": 2})
    assert "tasks 1 ok; exit 0" in site.run(command, "site.yml")


def test_pending_change_excuses_only_an_assertion_about_a_result(site):
    site.playbook(WRITE, LOOK, {"assert": {"that": "new.exists"}})
    assert "cannot be checked until" in site.run("check", "site.yml")
    site.playbook(WRITE, {"assert": {"that": False}})
    assert "assertion_failed" in site.run("check", "site.yml", code=1)


def test_stat_of_an_unknown_path_is_unknown(site):
    name = {**sh("echo new"), "register": "name"}
    look = {**LOOK, "stat": {"path": "{{ name.stdout }}"}}
    site.playbook(name, look, {**WRITE, "when": "not new.stat.exists"})
    assert "new.stat is unknown until" in site.run("check", "site.yml")


def test_they_need_no_approval(site):
    tell = {"debug": {"msg": "it has {{ new.size | default(0) }} bytes"}}
    site.playbook(WRITE, LOOK, tell, {"assert": {"that": "new.stat.exists"}})
    site.run("check", "site.yml", "--save", "seen.json")
    output = site.run("apply", "--reviewed", "seen.json")
    assert "it has 1 bytes" in output
    assert "tasks 3 ok, 1 changed; exit 0" in output


def test_retry_repeats_stat(site):
    site.playbook(LOOK, {"assert": {"that": "new.exists"}})
    site.apply(code=1)
    site.write("new", "")
    assert "tasks 2 ok; exit 0" in site.run("retry")


def test_equal_debug_text_is_shown_for_each_target_of_a_worker(site):
    site.targets("a", "b")
    site.playbook({"debug": {"msg": "{{ item }}"}, "for_each": [1]})
    assert sorted(shown(site, "apply", "--processes", "2")) == [("a", "1\n"), ("b", "1\n")]


def test_stat_agrees_with_the_system(site, tmp_path):
    site.write("-a b\n", "abc").chmod(0o2640)
    (tmp_path / "folder").mkdir()
    (tmp_path / "link").symlink_to("-a b\n")
    (tmp_path / "dangling").symlink_to("no/where")
    os.mkfifo(tmp_path / "pipe")
    names = ["-a b\n", "folder", "link", "dangling", "pipe", "no/thing", "link/below"]
    look = {"stat": {"path": "{{ item }}", "checksum": True}, "for_each": names, "register": "all"}
    site.playbook(look, {"debug": {"msg": "{{ all.results }}"}})
    ((_, text),) = shown(site, "check")
    for name, result in zip(names, json.loads(text), strict=True):
        path = tmp_path / name
        expected = {"exists": path.exists(), "isreg": path.is_file(), "isdir": path.is_dir()}
        expected["islnk"] = path.is_symlink()
        if path.exists():
            info = path.stat()
            expected |= {"mtime": int(info.st_mtime), "mode": f"{info.st_mode & 0o7777:04o}"}
            expected |= {
                "owner": pwd.getpwuid(info.st_uid)[0],
                "group": grp.getgrgid(info.st_gid)[0],
            }
        if path.is_file():
            expected |= {"size": 3, "checksum": hashlib.sha256(b"abc").hexdigest()}
        assert result["stat"] == expected, name
        assert result["exists"] == path.exists()


def test_they_work_in_a_bundle(site):
    that = ["not new.exists", "size > 1"]
    site.playbook(LOOK, {"assert": {"that": that}}, {"debug": {"var": "size"}}, vars={"size": 2})
    site.run("stage", "site.yml")
    (bundle,) = site.folder.glob("dist/bundles/*.zip")
    assert "size: 2" in site.run("apply", "--bundle", str(bundle), "-t", "here")
