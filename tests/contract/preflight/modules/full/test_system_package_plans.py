"""The expensive tests of ``../test_system_package_plans.py``."""

import shutil
import subprocess

import pytest

from preflight.errors import ModuleError
from preflight.interfaces.module import RunEnvironment
from preflight.modules.system_package import BUILTIN
from tests.contract.preflight.modules.test_system_package_plans import (
    absent,
    apply_as_shown,
    installed,
    refusal,
)
from tests.contract.preflight.modules.test_system_package_plans import archive as archive
from tests.support.deb_archive import DebArchive


def with_other_tasks(bench, *packages):
    """Give the playbook one more task for each package."""
    effects = [BUILTIN.effects({"packages": [package]}) for package in packages]
    bench.change_context(run=RunEnvironment(planned_effects=lambda: effects))


def rival_of(archive, name):
    """Return the fields of a package that takes the place of another."""
    return {"Conflicts" if isinstance(archive, DebArchive) else "Replaces": name}


async def test_listed_package_may_get_a_successor_that_provides_its_name(bench, archive):
    archive.publish("pfold", "1.0")
    await bench.apply("system_package", packages=["pfold"])
    archive.publish("pfnew", "1.0", Provides="pfold", **rival_of(archive, "pfold"))
    if isinstance(archive, DebArchive):
        archive.withdraw("pfold", "1.0")
    with_other_tasks(bench, "pfold")
    assert await apply_as_shown(bench, archive, packages=["pfnew"]) == ["pfnew", "pfold"]
    assert not (await bench.check("system_package", packages=["pfold"])).needs_change


async def test_kept_back_package_is_reported_and_needs_a_full_upgrade(bench, archive):
    archive.publish("pfold", "1.0")
    archive.publish("pftool", "1.0", Depends="pfold")
    archive.publish("pfapp", "1.0", Depends="pfold")
    await bench.apply("system_package", packages=["pfapp", "pftool"])
    archive.publish("pfnew", "1.0", Conflicts="pfold")
    archive.publish("pfapp", "2.0", Depends="pfnew")
    archive.publish("pftool", "2.0", Depends="pfold")
    events = []
    bench.change_context(emit=events.append)
    check = await bench.check("system_package", upgrade=True)
    assert check.message == "would change pftool"  # saved reviews have hashed this
    assert events[0].summary.startswith("the upgrade keeps back pfapp:")
    await bench.apply("system_package", upgrade=True)
    check = await bench.check("system_package", upgrade=True)
    assert (check.needs_change, check.message) == (False, "nothing to upgrade; kept back: pfapp")

    archive.publish("pftool", "3.0", Depends="pfnew")
    with_other_tasks(bench, "pfold")
    await bench.check("system_package", upgrade="full")
    assert "pfold, which the playbook installs" in refusal(bench)
    with_other_tasks(bench)
    await apply_as_shown(bench, archive, upgrade="full")
    assert installed(archive) == {"pfapp": "ii 2.0", "pfnew": "ii 1.0", "pftool": "ii 3.0"}


async def test_recommended_packages_come_only_on_request(bench, archive):
    for name in ("pfone", "pftwo"):
        archive.publish(f"{name}-extra", "1.0")
        archive.publish(name, "1.0", Recommends=f"{name}-extra")
    await apply_as_shown(bench, archive, packages=["pfone"])
    await apply_as_shown(bench, archive, packages=["pftwo"], recommends=True)
    assert installed(archive).keys() == {"pfone", "pftwo", "pftwo-extra"}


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
    assert "this also removes pfapp:" in refusal(bench)


@pytest.mark.parametrize("archive", [DebArchive], indirect=True)
async def test_replacement_is_not_refused(bench, archive):
    archive.publish("pfold", "1.0")
    archive.publish("pfother", "1.0")
    archive.publish("pfnew", "1.0", Conflicts="pfold")
    await bench.apply("system_package", packages=["pfold", "pfother"])
    await bench.check("system_package", packages=["pfnew", absent("pfother")])
    assert any("this also removes pfold:" in line for _, line in bench.lines)
    assert not refusal(bench)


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


async def test_autoremove_spares_listed_packages(bench, archive):
    archive.publish("pflib", "1.0")
    archive.publish("pftool", "1.0")
    archive.publish("pfone", "1.0", Depends="pflib, pftool")
    await bench.apply("system_package", packages=["pfone"])
    args = {"packages": [absent("pfone"), "pftool"], "autoremove": True}
    assert await apply_as_shown(bench, archive, **args) == ["pfone", "pflib"]
    assert not (await bench.check("system_package", **args)).needs_change


@pytest.mark.parametrize("args", [{}, {"upgrade": True}], ids=["alone", "with upgrade"])
async def test_autoremove(bench, archive, args):
    archive.publish("pflib", "1.0")
    archive.publish("pfone", "1.0", Depends="pflib")
    await bench.apply("system_package", packages=["pfone"])
    await bench.apply("system_package", packages=[absent("pfone")])
    assert await apply_as_shown(bench, archive, autoremove=True, **args) == ["pflib"]


async def test_file_on_the_controller(bench, archive, tmp_path, monkeypatch):
    monkeypatch.setattr("preflight.modules.system_package._UPLOADS", str(tmp_path / "uploads"))
    archive.publish("pflib", "1.0")
    archive.publish("pfone", "1.0", Depends="pflib")
    [file] = (tmp_path / "archive/repository").rglob("pfone*")
    assert await apply_as_shown(bench, archive, src=str(file)) == ["pfone"]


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


async def test_replacement_of_a_package_that_the_playbook_installs(bench, archive):
    archive.publish("pfold", "1.0")
    await bench.apply("system_package", packages=["pfold"])
    archive.publish("pfnew", "1.0", **rival_of(archive, "pfold"))
    for others, is_refused in [
        ([], False),
        (["pfold"], True),
        ([{"name": "pfold", "ensure": "latest"}], True),
        (["pfold", absent("pfold")], False),
        ([absent("pfold"), "pfold"], True),
    ]:
        with_other_tasks(bench, *others)
        await bench.check("system_package", packages=["pfnew"])
        assert ("pfold, which the playbook installs" in refusal(bench)) == is_refused, others
    with_other_tasks(bench)
    await bench.check("system_package", packages=["pfold", "pfnew"])
    assert "pfold, which the playbook installs" in refusal(bench)
    # The packages of a task that reads a result are only known once it has run.
    with_other_tasks(bench)
    for task, name in (("first", "pfold"), ("second", "pfnew")):
        bench.change_context(task=task)
        await bench.check("system_package", packages=[name])
    assert "pfold, which the playbook installs" in refusal(bench)


@pytest.mark.parametrize("archive", [DebArchive], indirect=True, ids=["apt"])
@pytest.mark.parametrize(
    ("old", "new", "is_refused"),
    [
        pytest.param({}, {"Conflicts": "pflib"}, True, id="dependent"),
        pytest.param({}, {"Conflicts": "pflib, pfapp"}, False, id="both conflict"),
        pytest.param({}, {"Conflicts": "pflib, pfapp (<< 1)"}, True, id="older conflict"),
        pytest.param({}, {"Breaks": "pfapp"}, True, id="only broken"),
        pytest.param({}, {"Breaks": "pfapp", "Replaces": "pfapp (<< 2)"}, False, id="replaced"),
        pytest.param({"Conflicts": "pfnew"}, {}, False, id="old one conflicts"),
        pytest.param({"Provides": "pfrole"}, {"Conflicts": "pfrole"}, False, id="virtual"),
    ],
)
async def test_installation_may_replace_a_manual_package_but_not_break_it(
    bench, archive, tmp_path, old, new, is_refused
):
    archive.publish("pflib", "1.0")
    archive.publish("pfapp", "1.0", Depends="pflib", **old)
    await bench.apply("system_package", packages=["pfapp"])
    archive.publish("pfnew", "1.0", **new)
    file = shutil.copy(tmp_path / "archive/repository/pfnew_1.0_all.deb", tmp_path)
    for args in ({"packages": ["pfnew"]}, {"src": str(file)}):
        assert "pfapp" in (await bench.check("system_package", **args)).collateral
        assert ("this also removes pfapp:" in refusal(bench)) == is_refused, args
        if "packages" in args:
            archive.withdraw("pfnew", "1.0")


@pytest.mark.parametrize("archive", [DebArchive], indirect=True)
async def test_dry_run_only_warns_if_an_earlier_task_may_avert_the_loss(bench, archive):
    archive.publish("pflib", "1.0")
    archive.publish("pfapp", "1.0", Depends="pflib")
    await bench.apply("system_package", packages=["pfapp"])
    archive.publish("pfapp", "2.0")
    for dry_run in (True, False):
        for task, entry in enumerate([{"name": "pfapp", "version": "2.0"}, absent("pflib")]):
            bench.change_context(task=str(task), dry_run=dry_run)
            await (bench.check if dry_run else bench.apply)("system_package", packages=[entry])
        assert not refusal(bench)
    assert installed(archive) == {"pfapp": "ii 2.0"}


async def test_listed_dependency_is_marked_as_manual_without_a_change(bench, archive):
    for name in ("pflib", "pftool", "pfunused", "pfnew"):
        archive.publish(name, "1.0")
    archive.publish("pfapp", "1.0", Depends="pflib, pftool, pfunused")
    await bench.apply("system_package", packages=["pfapp"])
    bench.change_context(dry_run=True)
    check = await bench.check("system_package", packages=["pflib", "pfunused"])
    assert not check.needs_change
    assert check.message.endswith("an apply marks pflib, pfunused as manually installed")
    bench.change_context(dry_run=False)
    check = await bench.check("system_package", packages=["pflib"])
    assert not check.needs_change
    assert check.message.endswith("marked pflib as manually installed")
    assert await apply_as_shown(bench, archive, packages=["pftool", "pfnew"]) == ["pfnew"]
    await bench.apply("system_package", packages=[absent("pfapp")], autoremove=True)
    assert installed(archive).keys() == {"pflib", "pftool", "pfnew"}
