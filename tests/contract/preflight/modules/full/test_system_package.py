"""The expensive tests of ``../test_system_package.py``."""

from __future__ import annotations

import asyncio
import fcntl
import os
import subprocess

import pytest

from preflight.errors import ModuleError
from tests.contract.preflight.modules.test_system_package import archive as archive
from tests.contract.preflight.modules.test_system_package import packages
from tests.support.deb_archive import DebArchive
from tests.support.modules import Workbench
from tests.support.waiting import default_timeout


async def test_purge_deletes_the_configuration_even_after_a_removal(bench, archive):
    archive.publish("pfone", "1.0")
    archive.publish("pftwo", "1.0")
    archive.publish("pfapp", "1.0", Depends="pftwo")
    await bench.apply("system_package", packages=["pfone", "pfapp"])
    await bench.apply("system_package", packages=packages("pfone", ensure="absent"))
    unwanted = packages("pfone", "pftwo", ensure="absent")
    bench.change_context(ignored_warnings={"other_packages_removed"})
    result = await bench.converge("system_package", packages=unwanted, purge=True)
    assert [change.path for change in result.changes] == [
        *("pfone (configuration)", "pftwo", "pftwo (configuration)"),
        *("pfapp", "pfapp (configuration)"),
    ]
    assert not list(archive.content.glob("*.conf"))


async def test_refreshes_the_index_only_when_needed(bench: Workbench, archive: DebArchive) -> None:
    archive.publish("pfone", "1.0")
    archive.publish("pftwo", "2.0")
    await bench.converge("system_package", packages=packages("pfone"))
    await bench.converge("system_package", packages=packages("pftwo"))
    assert archive.calls("update") == 1
    archive.publish("pfnew", "1.0")
    await bench.converge("system_package", packages=packages("pfnew"))
    assert archive.calls("update") == 2


async def test_installs_a_file_from_either_machine(bench, archive, tmp_path, monkeypatch):
    monkeypatch.setattr("preflight.modules.system_package._UPLOADS", str(tmp_path / "uploads"))
    for param, version in (("src", "2.0"), ("remote_src", "1.0")):
        archive.publish("pfone", version)
        file = tmp_path / "it's a.deb"
        file.write_bytes(next(tmp_path.rglob(f"pfone*{version}*.deb")).read_bytes())
        archive.withdraw("pfone", version)
        await bench.converge("system_package", **{param: str(file)})
        assert archive.states() == {"pfone": f"ii {version}"}
        file.write_text("<html>Not found</html>")
        with pytest.raises(ModuleError, match=r"not a \.deb|as a package for this target"):
            await bench.check("system_package", **{param: str(file)})
    assert not list((tmp_path / "uploads").iterdir())


async def test_refreshes_a_stale_index_once(bench: Workbench, archive: DebArchive) -> None:
    archive.publish("pfone", "1.0")
    archive.publish("pftwo", "1.0")
    await bench.converge("system_package", packages=packages("pfone"))
    archive.withdraw("pftwo", "1.0")
    archive.publish("pftwo", "1.1")
    await bench.converge("system_package", packages=packages("pftwo"))
    assert archive.states()["pftwo"] == "ii 1.1"
    assert archive.calls("update") == 2


async def test_downgrades_to_an_exact_version(bench: Workbench, archive: DebArchive) -> None:
    archive.publish("pfone", "1.0")
    archive.publish("pfone", "2.0")
    await bench.converge("system_package", packages=packages("pfone"))
    assert archive.states() == {"pfone": "ii 2.0"}
    older = await bench.converge("system_package", packages=packages("pfone", version=1.0))
    assert archive.states() == {"pfone": "ii 1.0"}
    assert [(change.before, change.after) for change in older.changes] == [("2.0", "1.0")]


async def test_hold_outlasts_a_new_version_and_a_failure(bench, archive):
    for version in ("1.0", "2.0"):
        archive.publish("pfone", version, Recommends="pfextra | pfother")
    first = await bench.converge("system_package", packages=packages("pfone", hold=True))
    assert first.message.endswith("recommended, but left out: pfextra")
    assert first.message_facts.left_out == "pfextra"
    await bench.converge("system_package", packages=packages("pfone", version="1.0"))
    with pytest.raises(ModuleError, match="was not found"):
        await bench.apply("system_package", packages=packages("pfone", version="3.0"))
    assert archive.states() == {"pfone": "hi 1.0"}
    await bench.converge("system_package", packages=packages("pfone", hold=False))
    assert archive.states() == {"pfone": "ii 1.0"}


async def test_leftover_configuration_counts_as_absent(
    bench: Workbench, archive: DebArchive
) -> None:
    archive.publish("pfone", "1.0")
    await bench.converge("system_package", packages=packages("pfone"))
    await bench.converge("system_package", packages=packages("pfone", ensure="absent"))
    assert archive.states() == {"pfone": "rc 1.0"}
    await bench.converge("system_package", packages=packages("pfone"))
    assert archive.states() == {"pfone": "ii 1.0"}


async def test_removes_and_installs_in_one_task(bench: Workbench, archive: DebArchive) -> None:
    archive.publish("pfone", "1.0")
    archive.publish("pftwo", "1.0", Conflicts="pfone")
    await bench.converge("system_package", packages=packages("pfone"))
    both = [*packages("pfone", ensure="absent"), *packages("pftwo")]
    await bench.converge("system_package", packages=both)
    assert archive.states()["pftwo"] == "ii 1.0"


async def test_names_the_package_that_fails_to_configure(
    bench: Workbench, archive: DebArchive
) -> None:
    archive.publish("pfone", "1.0", postinst=f"[ -e {archive.content}/ok ]")
    archive.publish("pftwo", "1.0")
    for name in ("pfone", "pftwo"):  # pftwo fails too, because apt retries pfone
        with pytest.raises(ModuleError, match="dpkg: error processing package pfone"):
            await bench.apply("system_package", packages=packages(name))
    (archive.content / "ok").touch()
    await bench.converge("system_package", packages=packages("pfone"))
    assert archive.states() == {"pfone": "ii 1.0", "pftwo": "ii 1.0"}


async def test_waits_for_the_lock(bench: Workbench, archive: DebArchive) -> None:
    archive.publish("pfone", "1.0")
    lock = os.open(archive.admin / "lock-frontend", os.O_RDWR | os.O_CREAT, 0o640)
    try:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        async with default_timeout(), asyncio.TaskGroup() as group:
            group.create_task(bench.converge("system_package", packages=packages("pfone")))
            await bench.wait_for_line("Could not get lock")
            fcntl.lockf(lock, fcntl.LOCK_UN)
    finally:
        os.close(lock)
    assert archive.states() == {"pfone": "ii 1.0"}


async def test_name_without_an_architecture_means_what_it_means_to_apt(bench, archive):
    native = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
    subprocess.run(["dpkg", "--add-architecture", "s390x"], check=True)
    for architecture in (native, "s390x"):
        archive.publish("pflib", "1.0", Architecture=architecture, **{"Multi-Arch": "same"})
    archive.publish("pfforeign", "1.0", Architecture="s390x")
    archive.publish("pfall", "1.0")
    await bench.converge("system_package", packages=["pflib:s390x", "pfforeign", f"pfall:{native}"])
    check = await bench.check("system_package", packages=packages("pflib", ensure="absent"))
    assert not check.needs_change
    await bench.converge("system_package", packages=["pflib"])
    await bench.converge("system_package", packages=packages("pfforeign", ensure="absent"))
