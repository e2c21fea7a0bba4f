"""The diff of ``system_package`` equals what the real apt and dnf then do."""

import pytest

from preflight.errors import PreflightError
from tests.support.deb_archive import DebArchive, apt_skip_reason
from tests.support.rpm_archive import RpmArchive

# dnf's table must not cut or wrap this name.
APP = "pfapp-with-a-name-that-is-much-too-long-for-a-narrow-column-of-the-table"


@pytest.fixture(params=[DebArchive, RpmArchive], ids=["apt", "dnf"])
def archive(request, tmp_path, monkeypatch):
    if apt_skip_reason():
        pytest.skip(apt_skip_reason())
    (tmp_path / "archive").mkdir()
    return request.param(tmp_path / "archive", monkeypatch)


def absent(name):
    return {"name": name, "ensure": "absent"}


def refusal(bench):
    error = bench.ctx.run.warning_gate.remaining_error(bench.target.name)
    return error.message if error else ""


def installed(archive):
    return {name: state for name, state in archive.states().items() if state.startswith("ii")}


async def apply_as_shown(bench, archive, **args):
    """Assert that exactly the packages in the diff change. Return those that a review binds."""
    before = installed(archive)
    check = await bench.check("system_package", **args)
    await bench.apply("system_package", **args)
    after = installed(archive)
    shown = {change.path: change.after is None for change in bench.ctx.visible_changes(check)}
    assert shown == {name: name not in after for name, _ in before.items() ^ after.items()}
    return [change.path for change in check.changes]


@pytest.mark.full_for("dnf")
async def test_dependencies_and_dependents(bench, archive):
    archive.publish("pflib", "1.0")
    archive.publish(APP, "1.0", Depends="pflib")
    assert await apply_as_shown(bench, archive, packages=[APP]) == [APP]
    with pytest.raises(PreflightError, match=f"this also removes {APP}:"):
        await bench.apply("system_package", packages=[absent("pflib")])
    assert refusal(bench)
    bench.change_context(ignored_warnings={"other_packages_removed"})
    assert await apply_as_shown(bench, archive, packages=[absent("pflib")]) == ["pflib", APP]
