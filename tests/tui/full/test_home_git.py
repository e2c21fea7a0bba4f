"""The expensive tests of ``../test_home_git.py``."""

import json

from preflight_tui.console.app import ConsoleApp
from tests.support.command import preflight
from tests.tui.harness import open_app
from tests.tui.test_home_git import commit
from tests.tui.test_home_git import origin as origin


async def test_the_diff_of_an_own_apply_opens_from_its_commit(origin, monkeypatch):
    monkeypatch.chdir(origin)
    task = {"name": "Set the page", "file": {"dest": f"{origin.parent}/out", "content": "new page"}}
    commit(origin, "Add the playbook", {"site.yml": json.dumps({"tasks": [task]})})
    assert preflight(origin, "apply", "site.yml").code == 0
    async with open_app(ConsoleApp(), (80, 24)) as ui:
        await ui.press("6")
        await ui.sees("Add the playbook")
        await ui.press("enter")
        await ui.sees("site.yml  new", "d the apply's diff")
        await ui.press("d")
        await ui.sees("+new page")
