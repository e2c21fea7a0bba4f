"""The expensive tests of ``../ci/test_background_order.py``."""

import pytest

from tests.support.site import sh
from tests.unit.preflight.run.target.ci.test_background_order import (
    GATE,
    LATE,
    LINES,
    OPEN,
    TEMPLATE,
    apply,
)
from tests.unit.preflight.run.target.ci.test_background_order import site as site


@pytest.mark.parametrize(
    "first",
    [
        TEMPLATE,
        {"file": TEMPLATE["file"] | {"create_only": True}},
        {"file": TEMPLATE["file"] | {"dest": "{{ gate.stdout | trim }}"}},
        {
            "for_each": "{{ [gate.stdout | trim] }}",
            "file": TEMPLATE["file"] | {"dest": "{{ item }}"},
        },
    ],
)
async def test_order_holds_while_the_first_task_waits_for_another(site, first):
    await apply(site, GATE, first | LATE, LINES | {"background": True}, OPEN)
    assert site.read("conf") == "a=1\nb=1\nc=0\n"


async def test_foreground_task_waits_too(site):
    await apply(site, GATE, TEMPLATE | LATE, OPEN, LINES)
    assert site.read("conf") == "a=1\nb=1\nc=0\n"


async def test_change_below_a_link_waits_for_the_link(site):
    site.write("release/old", "")
    link = {"symlink": {"path": "current", "to": "release"}}
    write = {"background": True, "file": {"dest": "current/new", "content": "x"}}
    await apply(site, GATE, link | LATE, write, OPEN)
    assert site.read("release/new") == "x"


async def test_change_inside_a_folder_waits_for_its_removal(site):
    site.write("media/old", "")
    remove = {"directory": {"path": str(site.folder / "media"), "ensure": "absent"}}
    write = {"background": True, "file": {"dest": str(site.folder / "media/new"), "content": "x"}}
    await apply(site, GATE, remove | LATE, write, OPEN)
    assert (site.read("media/old"), site.read("media/new")) == (None, "x")


@pytest.mark.parametrize(
    "waiting",
    [
        TEMPLATE,
        {"file": {"dest": "conf", "content": "{{ gate.stdout }}"}},
        sh("touch conf", creates="open"),
        {"debug": {"msg": "{{ gate.stdout }}"}},
    ],
)
async def test_other_files_and_commands_hold_nothing_back(site, waiting):
    await apply(site, GATE, waiting | LATE, {"file": {"dest": "open", "content": "x"}})
    assert site.read("open") == "x"
