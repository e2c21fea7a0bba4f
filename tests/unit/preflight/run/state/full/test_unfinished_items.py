"""The expensive tests of ``../ci/test_unfinished_items.py``."""

import json
import random

import pytest

from preflight.run.state import progress
from preflight.run.state.digests import Digests, read_key
from tests.unit.preflight.run.state.ci.test_other_playbooks import CONF
from tests.unit.preflight.run.state.ci.test_other_playbooks import museum as museum
from tests.unit.preflight.run.state.ci.test_unfinished_items import restart_each, run

# Logs its path, and leaves it half made if PATH.fails exists.
MAKE = "printf $f >>log; printf half >$f; test ! -e $f.fails && printf whole >$f"


def make(path, **keys):
    return {"name": "make", "shell": {"script": f"f={path}; {MAKE}", "creates": path}, **keys}


def make_each(items, skip=""):
    return make("{{ item }}", for_each=[*items], when=f"item not in {[*skip]}")


@pytest.mark.parametrize("without_b", [make_each("ab", skip="b"), make_each("a"), make("a")])
async def test_half_made_path_outlasts_a_run_that_leaves_it_out(museum, without_b):
    assert await run(museum, make_each("ab"), failing="b") == "ab"
    assert await run(museum, without_b) == ""
    assert await museum.diff("players") == []
    assert await run(museum, make_each("ab")) == "b"
    assert await run(museum, make_each("ab")) == ""


async def test_only_the_half_made_path_of_a_task_is_distrusted(museum):
    task = make("{{ volume }}")
    assert await run(museum, task, volume=1) == "1"
    assert await run(museum, task, volume=2, failing="2") == "2"
    assert await run(museum, task, volume=1) == ""
    assert await run(museum, task, volume=2) == "2"
    assert await run(museum, task, volume=2) == ""


async def test_half_made_path_is_recognised_from_another_working_dir(museum):
    script = f"f=a; cd {museum.folder}; {MAKE}"
    relative = {"script": script, "creates": "a", "working_dir": str(museum.folder)}
    absolute = {"script": script, "creates": str(museum.folder / "a"), "working_dir": "/"}
    await run(museum, {"name": "make", "shell": relative}, failing="a")
    assert await run(museum, {"name": "make", "shell": absolute}) == "a"


@pytest.fixture
def no_marks_on_target(monkeypatch):
    """Leave only the controller's state, which is all that earlier releases have stored."""
    monkeypatch.setenv("XDG_STATE_HOME", "/dev/null/state")


@pytest.mark.usefixtures("no_marks_on_target")
async def test_path_that_a_check_finds_in_order_is_trusted_again(museum):
    await run(museum, make("a"), failing="a")
    await run(museum, {"name": "make", "shell": {**make("a")["shell"], "unless": ["true"]}})
    assert await run(museum, make("a")) == ""


@pytest.mark.usefixtures("no_marks_on_target")
async def test_oldest_of_too_many_paths_that_left_the_task_is_forgotten(museum, monkeypatch):
    monkeypatch.setattr(progress, "MAX_ABSENT", 2)
    for path in "abcd":
        await run(museum, make(path), failing=path)
    assert await run(museum, make_each("abcd")) == "bcd"


async def test_items_that_the_result_of_the_cause_leaves_out_are_not_due(museum):
    cause = {**CONF, "register": "conf"}
    restart = {**restart_each("ab"), "when": "item == 'a' or not conf.changed"}
    assert [await run(museum, cause, restart) for _ in range(2)] == ["a", ""]


async def test_due_item_does_not_repeat_once_the_restart_reads_its_cause(museum):
    cause = {**CONF, "register": "conf"}
    await run(museum, cause, restart_each("ab", skip="b"))
    restart = {**restart_each("b"), "when": "conf.changed or item == 'b'"}
    assert [await run(museum, cause, restart) for _ in range(2)] == ["b", ""]


def some_of(rng, items):
    return "".join(item for item in items if rng.random() < 0.3)


@pytest.mark.parametrize("seed", range(4))
async def test_any_history_makes_exactly_the_paths_that_are_not_whole(museum, seed):
    rng, whole = random.Random(seed), set()
    for step in range(8):
        items, skip = rng.sample("abcd", 3), some_of(rng, "abcd")
        failing = "abcd" if step == 0 else some_of(rng, "abcd")
        task = make_each(items, skip)
        if rng.random() < 0.3:
            items, skip, task = items[:1], "", make(items[0])
        expected = [item for item in items if item not in skip and item not in whole]
        made = await run(museum, task, failing=failing, playbook=rng.choice(["players", "site"]))
        assert sorted(made) == sorted(expected)
        whole.update(set(expected) - set(failing))


@pytest.mark.parametrize("seed", range(4))
async def test_any_history_restarts_exactly_the_items_that_are_due(museum, seed):
    rng, due, volume = random.Random(seed), set(), 0
    for step in range(8):
        items, skip = ["z", *rng.sample("abcd", 3)], some_of(rng, "abcd")
        if step == 0 or rng.random() < 0.3:
            volume += 1
            due.update(items)
        expected = due.intersection(items).difference(skip)
        playbook = rng.choice(["players", "site"])
        ran = await run(museum, CONF, restart_each(items, skip), playbook=playbook, volume=volume)
        assert sorted(ran) == sorted(expected)
        due -= expected


@pytest.mark.parametrize("shape", ["single", "loop"])
async def test_mark_of_an_earlier_release_holds_until_the_command_succeeds(museum, shape):
    """It named no path of a single task, and did not join a loop's path to its folder."""
    task = make("a") if shape == "single" else make_each("a")
    task["shell"]["working_dir"] = str(museum.folder)
    await run(museum, task, failing="a")
    path = next(museum.folder.rglob("players.yml.json"))
    digest = Digests(read_key(path.parent.parent)).of_value(["a", str(museum.folder), None])
    state = json.loads(path.read_text())
    state["tasks"]["make"]["partial"]["incomplete_paths"] = [digest] if shape == "loop" else None
    path.write_text(json.dumps(state))
    assert await run(museum, task, failing="a") == "a"
    assert [await run(museum, task) for _ in range(2)] == ["a", ""]
