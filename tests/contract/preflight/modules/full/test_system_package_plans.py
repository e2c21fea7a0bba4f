"""The expensive tests of ``../test_system_package_plans.py``."""

from tests.contract.preflight.modules.test_system_package_plans import (
    apply_as_shown,
    installed,
    refusal,
    rival_of,
    with_other_tasks,
)
from tests.contract.preflight.modules.test_system_package_plans import archive as archive
from tests.support.deb_archive import DebArchive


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
