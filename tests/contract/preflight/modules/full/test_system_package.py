"""The expensive tests of ``../test_system_package.py``."""

from __future__ import annotations

import asyncio
import fcntl
import os
import subprocess
from pathlib import Path

import pytest

from preflight.errors import ModuleError, PreflightError, Reason
from preflight.modules.packages.scripts import query_script
from tests.contract.preflight.modules.test_system_package import archive as archive
from tests.contract.preflight.modules.test_system_package import dnf as dnf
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


async def test_installs_packages_in_one_call(bench: Workbench, archive: DebArchive) -> None:
    archive.publish("pfone", "1.0")
    archive.publish("pftwo", "2.0")
    first = await bench.converge("system_package", packages=packages("pfone", "pftwo"))
    assert archive.states() == {"pfone": "ii 1.0", "pftwo": "ii 2.0"}
    assert [change.path for change in first.changes] == ["pfone", "pftwo"]
    assert archive.calls("install") == 1
    assert [line for _, line in bench.lines if "pfone" in line]


async def test_plain_names_share_one_query(bench, archive, tmp_path):
    for name in ("pfone", "pftwo"):
        archive.publish(name, "1.0")
    await bench.apply("system_package", packages=["pfone", "pftwo"])
    counter = f'dpkg-query() {{ echo >>{tmp_path}/queries; command dpkg-query "$@"; }}\n'
    script = counter + query_script(["pfone", "unknown", "pftwo", "pfone:all"])
    found = await bench.target.exec('bash -c "$SCRIPT"', env={"SCRIPT": script})
    assert sorted(line for line in found.text.splitlines() if line.startswith("package=")) == [
        f"package=ii |1.0|{name}" for name in ("pfone", "pfone:all", "pftwo")
    ]
    assert (tmp_path / "queries").read_text() == "\n"


async def test_an_empty_list_changes_nothing_unless_there_is_other_work(bench, archive):
    archive.publish("pfone", "1.0")
    await bench.apply("system_package", packages=["pfone"])
    archive.publish("pfone", "2.0")
    assert not (await bench.check("system_package", packages=[], purge=True)).needs_change
    await bench.apply("system_package", packages=[], upgrade=True)
    assert archive.states() == {"pfone": "ii 2.0"}


async def test_check_leaves_the_index_alone_and_costs_one_exec_if_nothing_is_due(
    bench: Workbench, archive: DebArchive, tmp_path: Path
) -> None:
    archive.publish("pfone", "1.0")
    assert (await bench.check("system_package", packages=["pfone"])).needs_change
    assert not list(tmp_path.glob("**/lists/*_*"))
    await bench.apply("system_package", packages=["pfone"])
    archive.log.unlink()
    bench.target.reset_counts()
    result = await bench.check("system_package", packages=["pfone"])
    assert (result.needs_change, bench.target.exec_count) == (False, 1)
    assert not archive.log.exists()


@pytest.mark.parametrize("mtime", [0, None], ids=["old timestamp", "new timestamp"])
async def test_new_source_is_used(bench, archive, mtime):
    for name, version in (("pfone", "1.0"), ("pftwo", "2.0")):
        archive.publish(name, version)
    await bench.apply("system_package", packages=["pfone"])
    archive.publish("pftwo", "3.0")
    source = archive.move_to_source("pftwo", "3.0")
    if mtime is not None:
        os.utime(source, (mtime, mtime))
    await bench.converge("system_package", packages=["pftwo"])
    assert archive.states()["pftwo"] == "ii 3.0"


async def test_dry_run_warns_if_it_cannot_plan(bench, archive):
    archive.publish("pfone", "1.0")
    bench.change_context(dry_run=True)
    assert (await bench.check("system_package", packages=["pfnone"])).needs_change
    assert any("cannot plan it yet: E: Unable to locate" in line for _, line in bench.lines)


@pytest.mark.parametrize(
    "args", [{"packages": packages("pfone", ensure="latest")}, {"upgrade": True}]
)
async def test_check_finds_an_upgrade_without_changing_the_index(bench, archive, tmp_path, args):
    def index():
        return {path: path.read_bytes() for path in tmp_path.glob("**/lists/*_*")}

    archive.publish("pfone", "1.1")
    await bench.apply("system_package", packages=packages("pfone", ensure="latest"))
    archive.publish("pfone", "1.10")
    before = index()
    [change] = (await bench.check("system_package", **args)).changes
    assert (change.path, change.before, change.after) == ("pfone", "1.1", "1.10")
    assert index() == before != {}
    await bench.converge("system_package", **args)
    assert archive.states() == {"pfone": "ii 1.10"}


async def test_maintainer_scripts_get_empty_stdin(bench: Workbench, archive: DebArchive) -> None:
    archive.publish("pfone", "1.0", postinst='[ "$(cat | wc -c)" = 0 ]')
    archive.publish("pftwo", "1.0", postinst='[ "$(cat | wc -c)" = 0 ]')
    await bench.converge("system_package", packages=packages("pfone", "pftwo"))
    assert set(archive.states().values()) == {"ii 1.0"}


async def test_streams_output_during_installation(bench: Workbench, archive: DebArchive) -> None:
    go = archive.content / "go"
    wait = f"echo here I am; while [ ! -e {go} ]; do sleep 0.02; done"
    archive.publish("pfone", "1.0", postinst=wait)
    async with default_timeout(), asyncio.TaskGroup() as group:
        running = group.create_task(
            bench.converge("system_package", packages=packages("pfone")),
        )
        await bench.wait_for_line("here I am")
        assert not running.done()
        go.touch()


async def test_fails_after_lock_timeout(bench: Workbench, archive: DebArchive) -> None:
    archive.publish("pfone", "1.0")
    with open(archive.admin / "lock-frontend", "w", encoding="ascii") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        with pytest.raises(ModuleError, match=r"Could not get lock|Unable to acquire"):
            await bench.apply("system_package", packages=packages("pfone"), lock_timeout="1s")


async def test_reports_an_unknown_package(bench: Workbench, archive: DebArchive) -> None:
    archive.publish("pfone", "1.0")
    with pytest.raises(ModuleError, match="Unable to locate package pfnone") as caught:
        await bench.apply("system_package", packages=packages("pfnone"))
    assert caught.value.reason is Reason.MODULE_ERROR
    assert archive.calls("update") == 1


async def test_rejects_an_ambiguous_virtual_package(bench: Workbench, archive: DebArchive) -> None:
    archive.publish("pfone", "1.0", Provides="pfvirtual")
    archive.publish("pftwo", "1.0", Provides="pfvirtual")
    with pytest.raises(ModuleError, match="pfvirtual is a virtual package: name one of pf"):
        await bench.apply("system_package", packages=packages("pfvirtual"))
    assert archive.states() == {}


@pytest.mark.parametrize("name", ["pf1.0", "pf1.0+", "pfone+", "p+"])
async def test_name_is_not_a_pattern(bench: Workbench, archive: DebArchive, name: str) -> None:
    """apt treats an unknown name with a dot or a plus sign as a pattern."""
    for package in ("pfone", "pf1.0-base", "pf1.0-extra", "libpf1.0"):
        archive.publish(package, "1.0")
    with pytest.raises(ModuleError, match="Unable to locate package p"):
        await bench.apply("system_package", packages=packages(name))
    assert archive.states() == {}


async def test_trailing_plus_is_literal(bench: Workbench, archive: DebArchive) -> None:
    for name, version in (("pf", "1.0"), ("pf++", "1.0"), ("pf++", "1.0+"), ("pf++", "2.0")):
        archive.publish(name, version)
    await bench.converge("system_package", packages=packages("pf++", version="1.0+"))
    assert archive.states() == {"pf++": "ii 1.0+"}
    with pytest.raises(ModuleError, match="was not found"):
        await bench.apply("system_package", packages=packages("pf++", version="2.0+"))
    assert archive.states() == {"pf++": "ii 1.0+"}


@pytest.mark.parametrize("ending", ["cancel", "crash"])
async def test_hold_outlasts_an_interrupted_dpkg(bench, archive, ending):
    marker = archive.content.parent / "paused"
    # This kills the shell that would restore the hold, and all that it has started.
    stop = "kill -s KILL 0" if ending == "crash" else "echo script paused; sleep 600"
    archive.publish("pfone", "1.0")
    archive.publish("pfone", "2.0", postinst=f"[ -e {marker} ] || {{ touch {marker}; {stop}; }}")
    await bench.apply("system_package", packages=packages("pfone", version="1.0", hold=True))
    change = bench.apply("system_package", packages=packages("pfone", version="2.0"))
    if ending == "crash":
        with pytest.raises(PreflightError):
            await change
    else:
        async with asyncio.TaskGroup() as group:
            task = group.create_task(change)
            await bench.wait_for_line("script paused")
            task.cancel()
        assert archive.states() == {"pfone": "hF 2.0"}
    await bench.converge("system_package", packages=packages("pfnone", ensure="absent"))
    assert archive.states() == {"pfone": "hi 2.0"}


async def test_new_version_of_a_held_package_changes_no_other_held_one(bench, archive):
    for version in ("1.0", "2.0"):
        archive.publish("pfone", version)
        archive.publish("pftwo", version)
    held = packages("pfone", "pftwo", version="1.0", hold=True)
    await bench.apply("system_package", packages=held)
    both = [*packages("pfone", version="2.0"), *packages("pftwo", ensure="latest")]
    with pytest.raises(ModuleError, match="give pftwo hold: false"):
        await bench.apply("system_package", packages=both)
    assert archive.states() == {"pfone": "hi 1.0", "pftwo": "hi 1.0"}


async def test_error_has_the_unmet_dependency_instead_of_apts_headline(bench, archive):
    archive.publish("pfone", "1.0", Depends="pfgone | pflost, pfmissing")
    with pytest.raises(ModuleError) as caught:
        await bench.apply("system_package", packages=["pfone"])
    assert caught.value.message == (
        "apt failed: E: unmet dependencies: pfone Depends: pfgone but it is not installable or "
        "pflost but it is not installable; Depends: pfmissing but it is not installable"
    )


async def test_dnf_installs_removes_and_downgrades(bench: Workbench, dnf: Path) -> None:
    await bench.converge("system_package", packages=packages("one", "two"))
    assert (dnf / "db/one").read_text().strip() == "2.0-1"
    await bench.converge("system_package", packages=packages("one", version="1.5"))
    assert (dnf / "db/one").read_text().strip() == "1.5-1"
    await bench.converge("system_package", packages=packages("one", ensure="absent"))
    calls = (dnf / "calls").read_text().splitlines()
    assert [call.partition(" install ")[2] for call in calls[:2]] == ["one two", "one-1.5"]
    assert [call.split()[-2:] for call in calls[2:]] == [
        ["downgrade", "one-1.5"],
        ["remove", "one"],
    ]
    assert "clean_requirements_on_remove=False" in calls[3]  # dependencies are kept


async def test_killed_step_does_not_inherit_an_earlier_success(bench: Workbench, dnf: Path) -> None:
    (dnf / "db/one").write_text("2.0-1\n", encoding="ascii")
    (dnf / "kill-install").touch()
    both = [*packages("one", ensure="absent"), *packages("two")]
    with pytest.raises(ModuleError, match="dnf failed"):
        await bench.apply("system_package", packages=both)


@pytest.mark.parametrize("version", ["2.0", "2.0-1", "0:2.0", "0:2.0-1", "2.0-1.noarch"])
async def test_dnf_accepts_abbreviated_versions(bench: Workbench, dnf: Path, version: str) -> None:
    (dnf / "db/one").write_text("2.0-1\n", encoding="ascii")
    result = await bench.check("system_package", packages=packages("one", version=version))
    assert not result.needs_change
    other = await bench.check("system_package", packages=packages("one", version=f"1{version}"))
    assert other.needs_change


async def test_reports_dnf_errors(bench: Workbench, dnf: Path) -> None:
    with pytest.raises(ModuleError, match="dnf failed: No match for argument: nothing"):
        await bench.apply("system_package", packages=packages("nothing"))
