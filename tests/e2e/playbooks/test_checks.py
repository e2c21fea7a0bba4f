"""The modules ``assert``, ``debug`` and ``stat``, which only read."""

import grp
import hashlib
import json
import os
import pwd
from shlex import quote

import pytest

from preflight.errors import ModuleError
from tests.support.modules import workbench
from tests.support.site import Site, sh

WRITE = {"name": "Write", "file": {"dest": "new", "content": "1"}}
LOOK = {"name": "Look", "stat": {"path": "new"}, "register": "new"}


@pytest.fixture
def site(tmp_path):
    return Site(tmp_path)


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


@pytest.mark.parametrize("value", ["false", "", 0, None, [False]])
def test_assert_never_passes_on_a_false_value(site, value):
    site.playbook({"assert": {"that": "ready"}}, vars={"ready": value})
    site.apply(code=1)


def test_output_is_never_evaluated_as_a_condition(site):
    read = {**sh("echo '1 == 2'"), "register": "read"}
    site.playbook(read, {"assert": {"that": "{{ read.stdout }}"}})
    site.apply("--ignore-warning", "constant_condition")


@pytest.mark.parametrize(
    ("task", "message"),
    [
        ({"assert": {"that": []}}, "that needs a condition"),
        ({"assert": {"that": ["1 +"]}}, "/assert/that/0"),
        ({"assert": {"that": "{{ 1 }} == 2"}}, "must be one expression"),
        ({"assert": {"that": "sise > 1"}}, "sise is not defined"),
        ({"debug": {}}, "either msg or var"),
    ],
)
def test_mistakes_are_found_before_the_run(site, task, message):
    site.playbook(task)
    assert message in site.run("validate", "site.yml", code=2)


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


def test_debug_is_shown_by_default_and_masked(site):
    site.playbook({"debug": {"msg": "hi {{ token }}"}}, {"debug": {"var": "{'a': [token]}"}})
    output = site.run("check", "site.yml", "--secret-var", 'token=rose"bud\\x')
    assert "here info: hi ***" in output
    assert '"a": [' in output
    assert "rose" not in output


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


async def test_stat_fails_if_it_cannot_tell(tmp_path, monkeypatch):
    (tmp_path / "closed").mkdir(0)
    async with workbench(tmp_path) as bench:
        if os.getuid() == 0:
            execute, drop = bench.target.exec, "setpriv --bounding-set=-all --inh-caps=-all sh -c "
            monkeypatch.setattr(
                bench.target, "exec", lambda text, **more: execute(drop + quote(text), **more)
            )
        with pytest.raises(ModuleError, match="closed: Permission denied"):
            await bench.check("stat", path=str(tmp_path / "closed/below/film"))
