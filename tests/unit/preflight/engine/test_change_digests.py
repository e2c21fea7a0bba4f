"""Notes keep these digests. If a release changes one, its upgrade releases held changes."""

import pytest

from preflight.engine.change_digests import ChangeDigests
from preflight.engine.preparation import prepare
from preflight.project.playbook.builtin_steps import BuiltinSteps
from preflight.request import Request
from tests.support.site import Site

pytestmark = pytest.mark.tier("ci")

APP = {"name": "quiz", "username": "kiosk", "command": "quiz", "build": "dist"}


async def digest_of(site):
    prepared = prepare(Request(playbook=site.folder / "site.yml"))
    digests = ChangeDigests(prepared, BuiltinSteps.of(prepared.playbook.tasks))
    (plan,) = prepared.plans
    return await digests.to_store(plan, digests.with_file_readers(plan, frozenset({"show/gone"})))


@pytest.mark.parametrize(
    ("action", "inputs", "stored"),
    [
        ("linux-kiosk", {"site_folder": "dist"}, "call:eaad6cd69d48a04a"),
        ("linux-app", APP, "call:2656171b0d92433c"),
    ],
)
async def test_builtin_action_counts_by_its_call_and_files(tmp_path, action, inputs, stored):
    site = Site(tmp_path)
    site.write("dist/index.html", "page")
    site.write("dist/quiz", "bad")
    site.playbook({"name": "Show", "uses": f"preflight/{action}", "with": inputs}, become=True)
    held = await digest_of(site)
    site.write("dist/quiz", "fixed")
    assert await digest_of(site) != held
    assert held == stored
