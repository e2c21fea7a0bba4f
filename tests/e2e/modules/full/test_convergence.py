"""The expensive tests of ``../test_convergence.py``."""

import json
import os
import random
import shutil
import tempfile
from pathlib import Path

import pytest

from tests.e2e.modules.test_convergence import finished, statuses
from tests.e2e.modules.test_convergence import run as run
from tests.support.command import preflight
from tests.support.fleet import inventory, shell
from tests.support.sshd import sshd


@pytest.mark.parametrize("extra", [{}, {"for_each": [1]}, {"retries": 1}])
def test_change_without_effect_fails_and_shows_the_difference(run, tmp_path, extra):
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/chmod").symlink_to(shutil.which("true"))  # as on a FAT file system
    task = {"directory": {"path": "new", "mode": "0701"}, **extra}
    events = run(task, code=1, PATH=f"{tmp_path}/bin:{os.environ['PATH']}")
    (event,) = finished(events, "item" if "for_each" in extra else "task")
    assert "new still differs after the change" in event["error"]
    assert [(change["path"], change["after"]) for change in event["changes"]] == [
        ("new (mode)", "0701")
    ]


@pytest.mark.parametrize("extra", [{}, {"for_each": [1]}])
def test_retries_do_not_trust_a_half_written_creates_file(run, tmp_path, extra):
    task = shell("download", "echo half >>film; exit 18", retries=1, **extra)
    task["shell"]["creates"] = "film"
    run(task, code=1)
    assert (tmp_path / "film").read_text() == "half\nhalf\n"


@pytest.mark.parametrize("loop", [False, True])
def test_retry_command_does_not_trust_a_half_written_creates_file(run, tmp_path, loop):
    name, extra = ("{{ item }}", {"for_each": ["good", "bad"]}) if loop else ("bad", {})
    task = shell("download", f"touch {name}; echo {name} >>calls; [ {name} = good ]", **extra)
    task["shell"]["creates"] = name
    run(task, args=("apply", "--run-id", "first"), code=1)
    assert preflight(tmp_path, "retry", "first").code == 1
    assert (tmp_path / "calls").read_text().split() == ["good"] * loop + ["bad", "bad"]


@pytest.mark.parametrize("processes", ["1", "2"])
def test_edits_from_loops_background_tasks_and_targets_are_all_kept(run, tmp_path, processes):
    (tmp_path / "conf").touch()
    (tmp_path / "link").symlink_to("conf")
    tasks = [
        {
            "name": f"edit {number}",
            "background": True,
            "for_each": [0, 1, 2],
            "concurrency": 3,
            "file_line": {"path": path, "line": f"{number}" + "{{ target.name }}{{ item }}"},
        }
        for number, path in enumerate(["conf", "link", str(tmp_path / "conf")])
    ]
    start = shell("start", "true", barrier=True)
    single = {"file_line": {"path": "./conf", "line": "{{ target.name }}"}}
    run(start, *tasks, single, hosts="abc", args=("apply", "--processes", processes))
    assert len(set((tmp_path / "conf").read_text().split())) == 3 * (3 * 3 + 1)


def test_edits_over_different_transports_are_all_kept(run):
    with sshd() as server, tempfile.TemporaryDirectory() as folder:
        conf = Path(folder, "conf")
        conf.parent.chmod(0o777)  # the SSH account is not ours
        edit = {"path": str(conf), "line": "{{ target.name }}{{ item }}"}
        config = inventory(server, ["a", "b"])
        config["inventory"]["hosts"].append({"name": "c", "transport": "local"})
        run({"barrier": True, "for_each": [0, 1, 2, 3], "file_line": edit}, config=config)
        assert len(set(conf.read_text().split())) == 12


@pytest.mark.parametrize("seed", range(3))
def test_concurrent_loop_matches_running_its_items_in_order(run, tmp_path, seed):
    rng = random.Random(seed)
    paths = ["a", "a/b", "a/b/c", "a/d", "e"]
    items = [(rng.choice(paths), rng.choice(["present", "absent"])) for _ in range(20)]
    model, actual, expected = tmp_path / "model", tmp_path / "actual", []
    for root in (model, actual):
        (root / "a/b").mkdir(parents=True)
    for path, ensure in items:
        expected.append("ok" if (model / path).exists() == (ensure == "present") else "changed")
        if ensure == "present":
            (model / path).mkdir(parents=True, exist_ok=True)
        else:
            shutil.rmtree(model / path, ignore_errors=True)
    params = {"path": f"{actual}/" + "{{ item[0] }}", "ensure": "{{ item[1] }}"}
    events = run({"for_each": items, "concurrency": 4, "directory": params})
    assert {event["index"]: event["status"] for event in finished(events, "item")} == dict(
        enumerate(expected)
    )
    assert [(actual / path).exists() for path in paths] == [
        (model / path).exists() for path in paths
    ]


def test_item_may_depend_on_the_line_of_an_earlier_item(run, tmp_path):
    (tmp_path / "conf").write_text("0\n")
    edit = {"path": "conf", "line": "{{ item + 1 }}", "after": "{{ item }}*"}
    task = {"for_each": [0, 1], "file_line": edit}
    assert statuses(run(task, args=("check",)), "item") == ["changed", "ignored"]
    run(task)
    assert (tmp_path / "conf").read_text() == "0\n1\n2\n"


def test_items_with_the_same_creates_file_run_once(run, tmp_path):
    task = shell("once", "echo {{ item }} >>done", for_each=[1, 2], concurrency=2)
    task["shell"]["creates"] = "done"
    assert statuses(run(task), "item") == ["changed", "ok"]
    assert (tmp_path / "done").read_text() == "1\n"


@pytest.mark.parametrize("when", ["1 == 1", "item", "item == 1", "item.on | default(false)"])
def test_other_conditions_do_not_hide_an_undefined_list(run, when):
    events = run(shell("loop", "true", when=when, for_each="{{ films }}"), code=1)
    assert "films" in finished(events)[0]["error"]


def test_diffs_hide_private_files_and_old_secrets(run, tmp_path):
    tasks = {
        "private": {"file": {"content": "new"}},
        "private-line": {"file_line": {"line": "new", "like": "*"}},
        "becomes-private": {"file": {"content": "new", "mode": "0640"}},
        "rotated": {"file": {"content": "{{ key }}"}},
        "rotated-in-loop": {"for_each": ["{{ key }}"], "file": {"content": "{{ item }}"}},
        "rotated-line": {"file_line": {"line": "k={{ key }}", "like": "*"}},
        "other-line": {"file_line": {"line": "volume=3"}},
        "password": {"file": {"content": "new"}},
        "opted-out": {"file": {"content": "new", "show_diff": False}},
        "private-opted-in": {"file": {"content": "new", "show_diff": True}},
        "plain": {"file": {"content": "new"}},
    }
    for name, task in tasks.items():
        (tmp_path / name).write_text(f"{name}=Canary-{name}.\n")
        (tmp_path / name).chmod(0o600 if name.startswith("private") else 0o644)
        task.get("file", {})["dest"] = task.get("file_line", {})["path"] = task["name"] = name
    for command in ("check", "apply"):
        output = json.dumps(run(*tasks.values(), args=(command, "--secret-var", "key=Zebra-4711")))
        for record in filter(Path.is_file, (tmp_path / ".preflight").rglob("*")):
            output += record.read_text(errors="replace")
        assert [name for name in tasks if f"Canary-{name}." in output] == [
            "private-opted-in",
            "plain",
        ]


@pytest.mark.skipif(os.getuid() != 0, reason="needs root")
def test_new_parents_get_the_owner_only_inside_a_directory_of_the_owner(run, tmp_path):
    (tmp_path / "kiosk/existing").mkdir(parents=True)
    shutil.chown(tmp_path / "kiosk", "nobody")
    loop = {"for_each": ["kiosk/a b/c", "kiosk/a b/d", "kiosk/existing/e", "srv"], "concurrency": 4}
    run(
        {**loop, "file": {"dest": "{{ item }}/f/file", "content": "x", "owner": "nobody"}},
        {**loop, "directory": {"path": "{{ item }}/g/folder", "owner": "nobody"}},
    )
    assert [path.name for path in (tmp_path / "kiosk").rglob("*") if path.owner() != "nobody"] == [
        "existing"
    ]
    assert {(tmp_path / name).owner() for name in ("srv", "srv/f", "srv/g")} == {"root"}
