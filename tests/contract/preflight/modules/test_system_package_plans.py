"""The diff of ``system_package`` equals what the real apt and dnf then do."""

import subprocess

import pytest

from preflight.errors import ModuleError
from preflight.interfaces.module import RunEnvironment
from preflight.modules.system_package import BUILTIN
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


@pytest.mark.tier("full", "dnf")
async def test_dependencies_and_dependents(bench, archive):
    archive.publish("pflib", "1.0")
    archive.publish(APP, "1.0", Depends="pflib")
    assert await apply_as_shown(bench, archive, packages=[APP]) == [APP]
    assert await apply_as_shown(bench, archive, packages=[absent("pflib")]) == ["pflib", APP]
    assert f"this also removes {APP}:" in refusal(bench)


@pytest.mark.tier("full", "dnf")
async def test_only_a_manually_installed_dependent_is_refused(bench, archive):
    archive.publish("pfbase", "1.0")
    archive.publish("pflib", "1.0", Depends="pfbase")
    archive.publish("pfapp", "1.0", Depends="pflib")
    await bench.apply("system_package", packages=["pfapp"])
    await bench.check("system_package", packages=[absent("pfbase")], autoremove=True)
    assert "this also removes pfapp:" in refusal(bench)
    await bench.check("system_package", packages=[absent("pfbase"), absent("pfapp")])
    assert not refusal(bench)
    bench.change_context(builtin_inputs=())
    await bench.check("system_package", packages=[absent("pfbase")])
    assert not refusal(bench)


@pytest.mark.parametrize("archive", [DebArchive], indirect=True)
async def test_replacement_is_not_refused(bench, archive):
    archive.publish("pfold", "1.0")
    archive.publish("pfother", "1.0")
    archive.publish("pfnew", "1.0", Conflicts="pfold")
    await bench.apply("system_package", packages=["pfold", "pfother"])
    await bench.check("system_package", packages=["pfnew", absent("pfother")])
    assert any("this also removes pfold:" in line for _, line in bench.lines)
    assert not refusal(bench)


@pytest.mark.tier("full", "dnf")
async def test_upgrade_that_adds_and_replaces_packages(bench, archive):
    archive.publish("pfold", "1.0")
    archive.publish("pfone", "1.0")
    await bench.apply("system_package", packages=["pfone", "pfold"])
    conflict = {"Conflicts": "pfold"} if isinstance(archive, DebArchive) else {}
    archive.publish("pfnew", "1.0", Replaces="pfold", **conflict)
    archive.publish("pfone", "2.0", Depends="pfnew")
    latest = [{"name": "pfone", "ensure": "latest"}]
    assert await apply_as_shown(bench, archive, packages=latest) == ["pfone", "pfold"]


@pytest.mark.parametrize("archive", [DebArchive], indirect=True)
async def test_check_warns_of_a_held_package(bench, archive):
    archive.publish("pfone", "1.0")
    await bench.apply("system_package", packages=["pfone"])
    subprocess.run(["dpkg", "--set-selections"], input=b"pfone hold\n", check=True)
    await bench.check("system_package", packages=[absent("pfone")])
    assert any(
        "pfone is held, so apt will refuse this: give the package hold: false" in line
        for _, line in bench.lines
    )
    with pytest.raises(ModuleError, match="Held packages"):
        await bench.apply("system_package", packages=[absent("pfone")])


@pytest.mark.tier("full", "dnf")
async def test_virtual_package_and_an_upgrade_that_respects_other_tasks(bench, archive):
    archive.publish("pfpin", "1.0")
    archive.publish("pflib", "1.0")
    archive.publish("pfone", "1.0", Provides="pfvirtual", Depends="pfpin, pflib")
    assert (await bench.apply("system_package", packages=["pfvirtual"])).message == "changed pfone"
    archive.publish("pfpin", "2.0")
    archive.publish("pfone", "2.0", Provides="pfvirtual", Depends="pfpin")
    assert not (await bench.check("system_package", packages=["pfvirtual"])).needs_change
    other = BUILTIN.effects({"packages": ["pflib", {"name": "pfpin", "version": "1.0"}]})
    bench.change_context(run=RunEnvironment(planned_effects=lambda: [other]))
    await bench.apply("system_package", upgrade=True, autoremove=True)
    assert installed(archive) == {"pfpin": "ii 1.0", "pflib": "ii 1.0", "pfone": "ii 2.0"}


@pytest.mark.tier("full", "dnf")
async def test_autoremove_spares_listed_packages(bench, archive):
    archive.publish("pflib", "1.0")
    archive.publish("pftool", "1.0")
    archive.publish("pfone", "1.0", Depends="pflib, pftool")
    await bench.apply("system_package", packages=["pfone"])
    args = {"packages": [absent("pfone"), "pftool"], "autoremove": True}
    assert await apply_as_shown(bench, archive, **args) == ["pfone", "pflib"]
    assert not (await bench.check("system_package", **args)).needs_change


@pytest.mark.tier("full")
@pytest.mark.tier("ci", "apt-alone")
@pytest.mark.parametrize("args", [{}, {"upgrade": True}], ids=["alone", "with upgrade"])
async def test_autoremove(bench, archive, args):
    archive.publish("pflib", "1.0")
    archive.publish("pfone", "1.0", Depends="pflib")
    await bench.apply("system_package", packages=["pfone"])
    await bench.apply("system_package", packages=[absent("pfone")])
    assert await apply_as_shown(bench, archive, autoremove=True, **args) == ["pflib"]


@pytest.mark.tier("full", "dnf")
async def test_file_on_the_controller(bench, archive, tmp_path, monkeypatch):
    monkeypatch.setattr("preflight.modules.system_package._UPLOADS", str(tmp_path / "uploads"))
    archive.publish("pflib", "1.0")
    archive.publish("pfone", "1.0", Depends="pflib")
    [file] = (tmp_path / "archive/repository").rglob("pfone*")
    assert await apply_as_shown(bench, archive, src=str(file)) == ["pfone"]


@pytest.mark.tier("full", "dnf")
async def test_never_removes_a_package_that_the_diff_did_not_list(bench, archive):
    archive.publish("pflib", "1.0")
    archive.publish("pfone", "1.0", Depends="pflib")
    await bench.apply("system_package", packages=["pflib"])
    check = await bench.check("system_package", packages=[absent("pflib")])
    await bench.apply("system_package", packages=["pfone"])
    bench.change_context(checked_state=check.state)
    with pytest.raises(ModuleError, match="the diff did not show the removal of pfone"):
        await bench.apply("system_package", packages=[absent("pflib")])
    assert installed(archive).keys() == {"pflib", "pfone"}
