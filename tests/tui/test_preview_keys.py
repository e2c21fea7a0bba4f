"""The preview offers keys that act on its own machine, and never on the marked ones."""

from preflight_tui.console.app import ConsoleApp
from tests.support.site import Site, sh
from tests.tui.harness import open_app


async def test_remedy_goes_through_the_details_once_a_machine_is_marked(tmp_path, monkeypatch):
    site = Site(tmp_path)
    site.playbook({"name": "Page", **sh("true")}, health=[{"name": "Plays", **sh("false")}])
    site.apply(code=1)
    monkeypatch.chdir(tmp_path)
    async with open_app(ConsoleApp(), (160, 45)) as ui:
        await ui.sees("m then r restart")
        await ui.press("space")
        await ui.sees("enter then r restart")
