"""The ``system_package`` module with the real apt and a private repository, and a stub dnf5."""

from __future__ import annotations

import asyncio
import fcntl
import os
import sys
from pathlib import Path

import pytest

from preflight.errors import ModuleError, PreflightError, Reason
from preflight.modules.packages.scripts import query_script
from tests.support.deb_archive import DebArchive, apt_skip_reason
from tests.support.modules import Workbench
from tests.support.waiting import default_timeout


@pytest.fixture
def archive(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> DebArchive:
    if apt_skip_reason():
        pytest.skip(apt_skip_reason())
    folder = tmp_path / "archive"
    folder.mkdir()
    return DebArchive(folder, monkeypatch)


def packages(*names: str, **fields: object) -> list[dict[str, object]]:
    return [{"name": name, **fields} for name in names]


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


@pytest.mark.full_for("old timestamp")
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


async def test_unreadable_source_warns_but_does_not_stop_an_installation(bench, archive, tmp_path):
    archive.publish("pfone", "1.0")
    archive.publish("pfone", "2.0")
    archive.move_to_source("pfone", "2.0")
    (tmp_path / "archive/vendor/Packages").unlink()
    await bench.converge("system_package", packages=["pfone"])
    assert archive.states() == {"pfone": "ii 1.0"}
    assert any("/vendor ./ is ignored" in line for _, line in bench.lines)


async def test_dry_run_warns_if_it_cannot_plan(bench, archive):
    archive.publish("pfone", "1.0")
    bench.change_context(dry_run=True)
    assert (await bench.check("system_package", packages=["pfnone"])).needs_change
    assert any("cannot plan it yet: E: Unable to locate" in line for _, line in bench.lines)


@pytest.mark.full_for(args={"upgrade": True})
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


async def cancel_during(bench, archive, script):
    """Cancel an installation or removal of pfone while one of its maintainer scripts runs."""
    marker = archive.content.parent / "paused"
    pause = f"[ -e {marker} ] || {{ touch {marker}; echo script paused; sleep 600; }}"
    archive.publish("pflib", "1.0")
    archive.publish("pfone", "1.0", Depends="pflib", **{script: pause})
    ensure = "absent" if script.endswith("rm") else "present"
    if ensure == "absent":
        await bench.apply("system_package", packages=packages("pfone"))
    async with asyncio.TaskGroup() as group:
        task = group.create_task(
            bench.apply("system_package", packages=packages("pfone", ensure=ensure))
        )
        await bench.wait_for_line("script paused")
        # Work in progress is not an interruption.
        result = await bench.check("system_package", packages=packages("pfnone", ensure="absent"))
        assert not result.needs_change
        task.cancel()


@pytest.mark.full_except("pfnone-absent-postrm", "pfnone-absent-preinst", "pfone-present-preinst")
@pytest.mark.parametrize("script", ["preinst", "postinst", "prerm", "postrm"])
@pytest.mark.parametrize(
    ("name", "ensure"), [("pfone", "present"), ("pfone", "absent"), ("pfnone", "absent")]
)
async def test_repairs_dpkg_after_a_cancel(bench, archive, script, name, ensure):
    await cancel_during(bench, archive, script)
    check = await bench.check("system_package", packages=packages(name, ensure=ensure))
    assert "dpkg (database)" in [change.path for change in bench.ctx.visible_changes(check)]
    result = await bench.apply("system_package", packages=packages(name, ensure=ensure))
    assert result.message.startswith("repaired an interrupted package operation")
    states = archive.states()
    assert {state[:2] for state in states.values()} <= {"ii", "rc"}
    assert (states.get(name) == "ii 1.0") == (ensure == "present")
    assert not list((archive.admin / "updates").glob("[0-9]*"))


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


# Mimics the argument parsing and error messages of dnf5 5.2. dnf 4 accepts the same arguments.
_DNF = r"""#!/bin/sh
case $* in *--assumeno*) ;; *) echo "$*" >>'{folder}/calls' ;; esac
cat >/dev/null
for word; do
  shift
  case $word in
    --)
      echo 'Unknown argument "--" for command "install". Add "--help" for more information' >&2
      exit 2 ;;
    --assumeno) exit 0 ;;
    -*) ;;
    install|remove|downgrade) verb=$word ;;
    *) set -- "$@" "$word" ;;
  esac
done
if [ -e '{folder}/wait' ]; then exec '{python}' '{folder}/wait' '{folder}/lock'; fi
[ ! -e "{folder}/kill-$verb" ] || kill -s KILL "$PPID"
if cat '{folder}/locked' >&2 2>/dev/null; then exit 1; fi
for spec; do
  name=${spec%%-*}
  version=${spec#"$name"}; version=${version#-}
  case $name in
    no*)
      echo "Failed to resolve the transaction:" >&2
      echo "No match for argument: $name" >&2
      echo "You can try to add to command line:" >&2
      echo "  --skip-unavailable to skip unavailable packages" >&2
      exit 1 ;;
  esac
  case $verb in
    remove) rm -f "{folder}/db/$name" ;;
    install) [ -e "{folder}/db/$name" ] || echo "${version:-2.0-1}" >"{folder}/db/$name" ;;
    downgrade) echo "$version-1" >"{folder}/db/$name" ;;
  esac
done
echo Complete!
"""
# Mimics how dnf5 5.4 waits for the lock of the system repository.
_WAIT = """\
import fcntl, sys
print("Waiting for a lock on the system repository.", file=sys.stderr, flush=True)
fcntl.lockf(open(sys.argv[1], "r+"), fcntl.LOCK_EX)
"""
_RPM = r"""#!/bin/sh
format=
while [ "$1" != -- ]; do
  case $1 in --qf) format=$2; shift ;; esac
  shift
done
shift
name=${1%%-*}
version=$(cat "{folder}/db/$name" 2>/dev/null) || { echo "package $1 is not installed"; exit 1; }
case $version- in "${1#"$name"-}"-*) ;; *) [ "$1" = "$name" ] || exit 1 ;; esac
echo "package=ii |(none):$version.noarch|$name"
"""


@pytest.fixture
def dnf(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Put a stub dnf on PATH, hide apt, and return the directory with its database and log."""
    folder = tmp_path / "dnf"
    (folder / "db").mkdir(parents=True)
    (folder / "bin").mkdir()
    for name, text in (("dnf", _DNF), ("rpm", _RPM)):
        text = text.replace("{folder}", str(folder)).replace("{python}", sys.executable)
        (folder / "bin" / name).write_text(text, encoding="utf-8")
        (folder / "bin" / name).chmod(0o755)
    only_tools(folder / "bin", monkeypatch)
    return folder


def only_tools(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Restrict PATH to ``folder``, adding a few basic tools and a shortened ``sleep``."""
    for tool in ("sh", "cat", "rm", "grep", "tee", "mktemp", "date", "awk", "sync"):
        (folder / tool).symlink_to(f"/bin/{tool}")
    (folder / "sleep").write_text("#!/bin/sh\nexec /bin/sleep 0.05\n", encoding="ascii")
    (folder / "sleep").chmod(0o755)
    monkeypatch.setenv("PATH", str(folder))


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


@pytest.mark.parametrize(
    "message",
    [
        "Transaction failed: Failed to obtain rpm transaction lock.",
        "RPMDB already locked by 4711",
        "error: can't create transaction lock on /usr/lib/sysimage/rpm/.rpm.lock (Resource busy)",
    ],
    ids=["dnf5", "dnf 4", "rpm"],
)
async def test_waits_for_the_dnf_lock(bench: Workbench, dnf: Path, message: str) -> None:
    (dnf / "locked").write_text(f"{message}\n", encoding="utf-8")
    async with default_timeout(), asyncio.TaskGroup() as group:
        group.create_task(bench.converge("system_package", packages=packages("one")))
        await bench.wait_for_line("lock")
        (dnf / "locked").unlink()
    assert (dnf / "db/one").exists()


async def test_kills_a_dnf_that_blocks_on_its_lock(bench: Workbench, dnf: Path) -> None:
    (dnf / "wait").write_text(_WAIT, encoding="utf-8")
    with (dnf / "lock").open("w") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        async with default_timeout():
            with pytest.raises(ModuleError, match="another package manager has held its"):
                await bench.apply("system_package", packages=packages("one"), lock_timeout="1s")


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


async def test_requires_apt_or_dnf(
    bench: Workbench, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "bin").mkdir()
    only_tools(tmp_path / "bin", monkeypatch)
    with pytest.raises(ModuleError, match="needs apt or dnf") as caught:
        await bench.check("system_package", packages=packages("one"))
    assert caught.value.reason is Reason.MISSING_PREREQUISITE


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({}, "'packages' is missing"),
        ({"upgrade": "yes"}, "upgrade must be one of true, false, full, got 'yes'"),
        ({"packages": ["vim=1"]}, "packages/0 must be a package name"),
        ({"packages": ["a", {"name": "a"}]}, "listed twice"),
        ({"packages": [{"name": "a-"}]}, "must be a package name"),
        ({"packages": [{"name": "-a"}]}, "must be a package name"),
        ({"packages": [{"name": "a b"}]}, "must be a package name"),
        ({"packages": [{"name": "a$(id)"}]}, "must be a package name"),
        ({"packages": [{"name": "a", "version": "1 2"}]}, "not a valid version"),
        ({"packages": [{"name": "a", "version": "1-"}]}, "not a valid version"),
        ({"packages": [{"name": "a"}, {"name": "a", "ensure": "absent"}]}, "listed twice"),
        ({"packages": [{"name": "a", "version": "1", "ensure": "absent"}]}, "remove its version"),
    ],
)
async def test_rejects_invalid_params(
    bench: Workbench, args: dict[str, object], message: str
) -> None:
    bench.target.forbidden = True
    with pytest.raises(ModuleError, match=message) as caught:
        await bench.check("system_package", **args)
    assert caught.value.reason is Reason.INVALID_PARAMS
