"""The expensive tests of ``../ci/test_services.py``."""

import pytest
from msgspec.structs import replace

from preflight.modules import service
from tests.support.reviews import ReviewedSite
from tests.support.stub_programs import first_on_path, write_program

# The player is in the state that the file "active" names. It fails when its film is deleted.
SYSTEMCTL = """
cd {root}
case $1 in
  show)
    [ -e film ] || [ -e started ] || echo failed >active
    printf '%s\\n' Id=player LoadState=loaded ActiveState=$(cat active) UnitFileState=$(cat enabled)
    ;;
  start | restart | reload) echo active >active; touch started ;;
  enable) echo enabled >enabled ;;
esac
"""
FILMS = {"file": {"dest": "{{ root }}/film", "ensure": "absent"}}


@pytest.fixture
def site(tmp_path, monkeypatch):
    site = ReviewedSite(tmp_path)
    write_program(tmp_path / "bin/systemctl", SYSTEMCTL.format(root=site.root))
    write_program(tmp_path / "bin/sleep", "")
    write_program(tmp_path / "bin/id", "echo 0")
    first_on_path(tmp_path / "bin", monkeypatch)
    for name, text in {"film": "", "active": "active", "enabled": "enabled"}.items():
        site.write(name, text)
    return site


async def approved(site, **params):
    player = {"on_change": ["films"], "service": {"name": "player", **params}}
    site.playbook({"films": FILMS, "player": player})
    return (await site.check()).approve()


@pytest.mark.parametrize(
    ("before", "state"),
    [("active", "restarted"), ("active", "reloaded"), ("activating", "running")],
)
async def test_service_runs_although_the_update_has_ended_it(site, before, state):
    site.write("active", before)
    applied = await site.run(review=await approved(site, state=state))
    assert (applied.outcomes["player"], site.read("active")) == ("changed", "active\n")


@pytest.mark.parametrize("enabled", ["disabled", "masked"])
@pytest.mark.parametrize("startup", [{}, {"startup_type": "automatic"}])
async def test_restart_does_not_approve_a_startup_type_that_was_not_shown(site, enabled, startup):
    review = await approved(site, state="restarted", **startup)
    site.write("enabled", enabled)
    await site.run(review=review)
    may_start = enabled == "disabled" and not startup
    assert (site.read("enabled"), site.read("started")) == (enabled, "" if may_start else None)


@pytest.mark.parametrize("before", ["active", "inactive"])
async def test_saved_review_that_binds_the_whole_diff_still_applies(site, monkeypatch, before):
    site.write("active", before)
    site.playbook({"player": {"service": {"name": "player", "state": "restarted"}}})
    diff = service.ServiceModule.diff
    with monkeypatch.context() as earlier_release:
        earlier_release.setattr(
            service.ServiceModule, "diff", lambda *args: replace(diff(*args), essential=None)
        )
        review = (await site.check()).approve()
    assert (await site.run(review=review)).outcomes == {"player": "changed"}
