"""The expensive tests of ``../test_unfinished_work.py``."""

import json
import signal

import pytest

from tests.e2e.state.test_unfinished_work import site as site
from tests.support.command import RunningCommand
from tests.support.site import sh

# Leaves its file half written and hangs, unless FILE.works exists.
DOWNLOAD = 'printf "(" >>$f; test -e $f.works || { echo hanging; sleep 600; }; printf ")" >>$f'


def download(name):
    return sh(f"f={name}; {DOWNLOAD}", creates=name)


def test_apply_reruns_only_the_failed_items_until_they_succeed(site):
    script = "echo try >>{{ item }}; test -e {{ item }}.works"
    site.playbook({"for_each": ["a", "b"], **sh(script, creates="{{ item }}")})
    site.write("a.works", "")
    site.apply(code=1)
    site.apply(code=1)
    site.run("check", "site.yml", "--exit-code", code=4)
    site.write("b.works", "")
    site.apply()
    site.apply()
    assert (site.read("a"), site.read("b")) == ("try\n", "try\n" * 3)


def test_apply_reruns_a_cancelled_command_even_after_an_unrelated_failure(site):
    site.playbook(sh("echo half >film; echo STARTED; sleep 600", creates="film"))
    with RunningCommand(site.folder, ["apply", "site.yml", "-v"]) as running:
        running.until("STARTED")
        running.send(signal.SIGINT)
        assert running.end().code == 130
    site.edit("site.yml", "sleep 600", "{{ facts.cpus // 0 }}")
    site.apply(code=1)
    site.edit("site.yml", "{{ facts.cpus // 0 }}", "echo whole >film")
    site.apply()
    assert site.read("film") == "whole\n"


@pytest.mark.parametrize("processes", ["1", "2"])
def test_apply_after_a_kill_reruns_only_the_unfinished_command(site, processes):
    site.targets("a", "b")
    loop = {"for_each": [2, 3, 4], **download("{{ target.name }}{{ item }}")}
    site.playbook(download("{{ target.name }}1"), loop)
    for name in ("a1.works", "a2.works", "a4", "b1.works", "b3", "b4"):
        site.write(name, "")
    with RunningCommand(
        site.folder, ["apply", "site.yml", "--processes", processes], events=True
    ) as killed:
        for target in "ab":
            killed.wait_for("task_output", target=target)
    site.run("check", "site.yml", "--exit-code", code=4)
    for name in ("a3.works", "b2.works"):
        site.write(name, "")
    site.apply("--processes", processes)
    site.apply()
    assert [site.read(f"a{number}") for number in "1234"] == ["()", "()", "(()", ""]
    assert [site.read(f"b{number}") for number in "1234"] == ["()", "(()", "", ""]


def test_concurrent_run_neither_repeats_a_running_command_nor_forgets_it(site):
    site.playbook({"name": "film", **download("film")})
    with RunningCommand(site.folder, ["apply", "site.yml"], events=True) as killed:
        killed.wait_for("task_output")
        site.write("film.works", "")
        site.apply("--if-busy", "go")
        assert site.read("film") == "("
        assert site.state_diff() == {"film": ("unfinished", [])}
        with RunningCommand(
            site.folder, ["apply", "site.yml", "--if-busy", "wait"], events=True
        ) as waiting:
            waiting.wait_for("diagnostic")
            killed.process.kill()
            assert waiting.finish() == 0
    assert (site.read("film"), site.state_diff()) == ("(()", {})


def test_failure_does_not_affect_another_task_with_the_same_key(site):
    site.playbook(sh("touch film; false", creates="film"))
    site.apply(code=1)
    site.write("database", "precious")
    site.playbook(sh("echo empty >database", creates="database"))
    site.apply()
    assert site.read("database") == "precious"


def half_written_loop(items, **keys):
    """Each item writes its file in two steps, and ``b`` fails in between until ``fix`` exists."""
    script = "f={{ item }}; echo part >$f; test $f != b || test -e fix || exit 1; echo done >>$f"
    return {"name": "make", "for_each": items, **sh(script, creates="{{ item }}"), **keys}


@pytest.mark.parametrize(
    ("items", "command"),
    [
        ("abcz", ["apply", "site.yml"]),
        ("zabc", ["apply", "site.yml", "--processes", "2"]),
        ("cab", ["apply", "site.yml"]),
        ("ac", ["apply", "site.yml"]),
        ("zcba", ["retry"]),
    ],
)
def test_failed_item_is_recognised_after_the_list_is_edited(site, items, command):
    site.targets("one", "two")
    site.playbook(half_written_loop([*"abc"], when="target.name == 'one'"))
    for name in "acz":
        site.write(name, "precious")
    site.apply(code=1)
    site.write("fix", "")
    site.playbook(half_written_loop([*items], when="target.name == 'one'"))
    site.run(*command)
    assert [site.read(name) for name in "acz"] == ["precious"] * 3
    assert site.read("b") == ("part\ndone\n" if "b" in items else "part\n")


def test_item_that_the_failed_run_skipped_keeps_its_file(site):
    site.playbook(half_written_loop([*"bz"], when="item == 'b'"))
    site.write("z", "precious")
    site.apply(code=1)
    site.write("fix", "")
    site.playbook(half_written_loop([*"bz"]))
    site.apply()
    assert (site.read("b"), site.read("z")) == ("part\ndone\n", "precious")


def test_failed_item_stays_incomplete_while_another_one_fails(site):
    task = {"name": "make", **sh("echo try >>{{ item }}; test -e fix", creates="{{ item }}")}
    for item in "ab":
        site.playbook({**task, "for_each": [item]})
        site.apply(code=1)
    site.write("fix", "")
    site.playbook({**task, "for_each": [*"ab"]})
    site.apply()
    assert (site.read("a"), site.read("b")) == ("try\n" * 2, "try\n" * 2)


def test_state_without_incomplete_paths_goes_by_position(site):
    """Earlier releases recorded only the indexes of the finished items."""
    site.playbook(half_written_loop([*"ab"]))
    site.apply(code=1)
    (path,) = site.folder.glob(".preflight/state/*/*.json")
    state = json.loads(path.read_text())
    del state["tasks"]["make"]["partial"]["incomplete_paths"]
    state["tasks"]["make"]["partial"]["finished_items"] = [0]
    path.write_text(json.dumps(state))
    site.write("a", "precious")
    site.write("fix", "")
    site.apply()
    assert (site.read("a"), site.read("b")) == ("precious", "part\ndone\n")


@pytest.mark.parametrize("processes", ["1", "2"])
def test_killed_item_is_remembered_but_not_pending_while_it_is_out_of_the_list(site, processes):
    site.targets("one", "two")
    loop = {"name": "film", **download("{{ target.name }}{{ item }}")}
    site.playbook({**loop, "for_each": [1]})
    with RunningCommand(site.folder, ["apply", "site.yml"], events=True) as killed:
        for target in ("one", "two"):
            killed.wait_for("task_output", target=target)
    for name in ("one1", "one2", "two1", "two2"):
        site.write(f"{name}.works", "")
    site.playbook({**loop, "for_each": [2]})
    site.apply("--processes", processes)
    assert "up to date" in site.run("status")
    site.playbook({**loop, "for_each": [1, 2]})
    for _ in range(2):
        site.apply("--processes", processes)
    assert [site.read(name) for name in ("one1", "one2", "two1")] == ["(()", "()", "(()"]
