"""The ``system_package`` module with the real apt and a private repository, and a stub dnf5."""

from __future__ import annotations

import asyncio
import fcntl
import sys
from pathlib import Path

import pytest

from preflight.errors import ModuleError, Reason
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


async def test_unreadable_source_warns_but_does_not_stop_an_installation(bench, archive, tmp_path):
    archive.publish("pfone", "1.0")
    archive.publish("pfone", "2.0")
    archive.move_to_source("pfone", "2.0")
    (tmp_path / "archive/vendor/Packages").unlink()
    await bench.converge("system_package", packages=["pfone"])
    assert archive.states() == {"pfone": "ii 1.0"}
    assert any("/vendor ./ is ignored" in line for _, line in bench.lines)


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


@pytest.mark.full_for("pfnone-absent-postrm", "pfone-present-preinst")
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
