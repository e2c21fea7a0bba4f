"""Unfinished work is remembered by path and by loop item, whatever the runs in between do."""

import json

from tests.unit.preflight.run.state.ci.test_other_playbooks import CONF, museum

__all__ = ["museum"]


def restart_each(items, skip=""):
    return {
        "name": "restart",
        "on_change": ["conf"],
        "for_each": [*items],
        "when": f"item not in {[*skip]}",
        "shell": {"script": "printf {{ item }} >>log"},
    }


async def run(museum, *tasks, failing="", playbook="players", volume=0):
    """Apply the tasks, and return the paths or items whose command ran."""
    museum.write("players", *tasks, vars={"volume": str(volume)})
    (museum.folder / "log").write_text("")
    for marker in museum.folder.glob("*.fails"):
        marker.unlink()
    for path in failing:
        (museum.folder / f"{path}.fails").touch()
    await museum.apply(playbook)
    return museum.log


async def test_skipped_item_stays_due_alone_until_it_has_run(museum):
    assert await run(museum, CONF, restart_each("ab", skip="b")) == "a"
    for without_b in (restart_each("ab", skip="b"), restart_each("a")):
        assert await run(museum, CONF, without_b) == ""
        assert await museum.diff("players") == []
    museum.write("players", CONF, restart_each("ab"), vars={"volume": "0"})
    assert await museum.diff("site") == [("restart", "unfinished")]
    assert await run(museum, CONF, restart_each("ab")) == "b"
    assert await run(museum, CONF, restart_each("ab")) == ""
    assert "triggers" not in json.loads(next(museum.folder.rglob("players.yml.json")).read_text())


async def test_due_item_runs_as_the_whole_task_once_the_loop_is_gone(museum):
    await run(museum, CONF, restart_each("ab", skip="b"))
    single = {"name": "restart", "on_change": ["conf"], "shell": {"script": "printf r >>log"}}
    assert [await run(museum, CONF, single) for _ in range(2)] == ["r", ""]
