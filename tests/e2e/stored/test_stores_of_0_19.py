"""The stores that are new in 0.19.0 still do their work after an upgrade.

The real release writes some stores in the test, because they name a path, a process or a commit.
``tests/tui/test_stores_of_0_19.py`` covers the stores that only the console shows.

The release wrote ``console_77fde20/records`` (its ``.preflight``) in a copy of the project next to
it. Only the paths were replaced. Never regenerate the records, and do not edit the project.

1. The rollout ``split`` of ``site.yml`` left the unhealthy machine c for last.
2. The run ``question`` was ``exec -t c --read-only -- echo answer``.
3. ``facts`` read the level 20 on a, 10 on b and 30 on c, and the show "fossils" on all of them.
4. The console added the column ``show``, read "minerals" in a refresh, and sorted by ``level``.
5. The run ``crashed`` was ``health player.yml``. Scripts in place of ``systemctl`` and
   ``journalctl`` reported that the player had failed.
"""

import json
import os
import shutil
import signal
import socket
import subprocess
from pathlib import Path

import pytest

from preflight.engine.concurrent_runs import find_active_runs
from preflight.run.link.protocol import SOCKET_NAME
from tests.e2e.ssh.test_own_accounts import run_script
from tests.support.command import RunningCommand, environment, preflight
from tests.support.deb_archive import DebArchive, apt_skip_reason
from tests.support.folders import read_tree, write_tree
from tests.support.jobs import needs_sandbox
from tests.support.releases import Release
from tests.support.site import Site, sh
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = pytest.mark.xdist_group("stores-0.19")  # compile the release once

STORED = Path(__file__).with_name("console_77fde20")
JOURNAL_LINE = "player: cannot open intro.mp4"
COMMITTED_AT = 1_700_000_000


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    return Release("0.19.0", tmp_path_factory.mktemp("release"))


@pytest.fixture
def site(tmp_path):
    (tmp_path / "home").mkdir()
    return Site(tmp_path)


@pytest.fixture
def recorded(site):
    restore_records(site.folder)
    return site


def restore_records(folder):
    shutil.copytree(STORED / "project", folder, dirs_exist_ok=True)
    records = shutil.copytree(STORED / "records", folder / ".preflight")
    for file in records.glob("runs/*/*"):
        file.write_text(file.read_text().replace("FOLDER", str(folder)))


def run_old(release, site, *args):
    outcome = release.preflight(site.folder, *args)
    assert outcome.code == 0, outcome.out + outcome.err


def start_old(release, site, *args, **variables):
    """Start the release's command in a session of its own."""
    command = ["sh", "-c", f'exec {release.shell_command} "$@"', "sh", *args]
    env = environment(site.folder, **variables) | {"PYTHONWARNINGS": "ignore"}
    return subprocess.Popen(
        command, cwd=site.folder, env=env, stdin=subprocess.DEVNULL, start_new_session=True
    )


def git(site, *args, at=COMMITTED_AT):
    dates = {"GIT_AUTHOR_DATE": f"{COMMITTED_AT} +0000", "GIT_COMMITTER_DATE": f"{at} +0000"}
    command = ["git", "-c", "user.name=a", "-c", "user.email=a@example.org", *args]
    env = environment(site.folder, **dates)
    subprocess.run(command, cwd=site.folder, env=env, check=True, capture_output=True)


def test_bundle_of_format_11_keeps_the_files_that_a_sparse_checkout_left_out(release, site):
    content = {"pages/index.html": b"page", "videos/intro.mp4": b"video"}
    write_tree(site.folder / "content", content)
    out = write_tree(site.folder / "out", {"videos/intro.mp4": b"video", "withdrawn.txt": b""})
    site.playbook({"sync": {"src": "content", "dest": str(out), "delete": True}})
    git(site, "init", "-b", "main")
    git(site, "add", "content")
    git(site, "commit", "-m", "Add the content")
    git(site, "sparse-checkout", "set", "content/pages")
    run_old(release, site, "stage", "site.yml")
    for name in (".git", "content"):
        shutil.rmtree(site.folder / name)

    (bundle,) = site.folder.glob("dist/bundles/*.zip")
    site.run("apply", "--bundle", str(bundle), "-t", "here")
    assert {name: data for name, data in read_tree(out).items() if data is not None} == content


@pytest.fixture
def holder(release, site):
    """The release's apply from another checkout, which holds the lock until ``go`` exists."""
    site.write(
        "preflight.yml", json.dumps(json.loads(site.read("preflight.yml")) | {"project": "m"})
    )
    site.playbook({"file": {"dest": str(site.folder / "volume"), "content": "5"}})
    other = Site(site.folder / "other")
    other.write("preflight.yml", site.read("preflight.yml"))
    other.playbook(sh("touch begun; until test -e ../go; do sleep 0.05; done"))
    variables = {"HOME": str(site.folder / "home"), "USER": "bo"}
    with start_old(release, other, "apply", "site.yml", **variables) as process:
        try:
            wait_until((other.folder / "begun").exists, timeout_s=5 * TIMEOUT_S)
            yield process
        finally:
            site.write("go", "")


def test_lock_makes_an_apply_wait_for_its_holder(site, holder):
    with RunningCommand(site.folder, ["apply", "site.yml"]) as waiting:
        waiting.until("locked by bo since")
        assert site.read("volume") is None
        site.write("go", "")
        assert (holder.wait(TIMEOUT_S), waiting.finish()) == (0, 0)
    assert site.read("volume") == "5"


def test_lock_refuses_an_apply_until_its_holder_is_killed(site, holder):
    assert "bo's apply of site.yml" in site.apply("--if-busy", "leave", code=1)
    holder.send_signal(signal.SIGKILL)
    holder.wait(TIMEOUT_S)
    site.apply()  # it waits briefly, while the killed apply's script may still be running
    assert site.read("volume") == "5"


@needs_sandbox
def test_shared_tracking_files_guide_a_colleague_with_another_account(release, tmp_path_factory):
    run_script("shared", release, release.root, tmp_path_factory)


@pytest.mark.skipif(bool(apt_skip_reason()), reason="needs root and apt")
def test_hold_that_a_crash_has_dropped_is_restored(release, site, tmp_path_factory, monkeypatch):
    archive = DebArchive(tmp_path_factory.mktemp("archive"), monkeypatch)
    crashed = site.folder / "crashed"
    archive.publish("pfone", "1.0")
    # This kills the shell that would restore the hold, and all that it has started.
    crash = f"[ -e {crashed} ] || {{ touch {crashed}; kill -s KILL 0; }}"
    archive.publish("pfone", "2.0", postinst=crash)
    setup = "apt-get -qq update && apt-get -qq install pfone=1.0 && apt-mark hold pfone"
    subprocess.run(["sh", "-c", setup], check=True, capture_output=True)
    variables = {name: os.environ[name] for name in ("APT_CONFIG", "DPKG_ADMINDIR")}
    site.playbook({"system_package": {"packages": [{"name": "pfone", "version": "2.0"}]}})
    with start_old(release, site, "apply", "site.yml", **variables) as process:
        assert process.wait(5 * TIMEOUT_S) == 1
    assert archive.states() == {"pfone": "iF 2.0"}

    site.playbook({"system_package": {"packages": [{"name": "pfnone", "ensure": "absent"}]}})
    outcome = preflight(site.folder, "apply", "site.yml", env=environment(site.folder, **variables))
    assert outcome.code == 0, outcome.out + outcome.err
    assert archive.states() == {"pfone": "hi 2.0"}


def test_status_reports_a_colleagues_commit_for_as_long_as_it_is_missing(release, site):
    """All commits have one author and one author date, so only their number tells them apart."""

    def is_reported():
        return "bo has applied commit" in site.run("status")

    site.playbook({"file": {"dest": str(site.folder / "volume"), "content": "5"}})
    git(site, "init", "-b", "main")
    git(site, "add", "site.yml", "preflight.yml")
    git(site, "commit", "-m", "Set the volume", at=COMMITTED_AT + 60)
    git(site, "switch", "-c", "exhibit")
    git(site, "commit", "--allow-empty", "-m", "Bo's work")  # the dates alone do not reveal it
    with start_old(release, site, "apply", "site.yml", "--run-id", "bos", USER="bo") as process:
        assert process.wait(5 * TIMEOUT_S) == 0
    records_of_bo = (site.folder / ".preflight").rename(site.folder / "records-of-bo")
    git(site, "reset", "--hard", "main")
    run_old(release, site, "check", "site.yml")
    assert is_reported()

    # The commit of a feature branch does not count on another branch.
    git(site, "switch", "main")
    assert not is_reported()
    git(site, "switch", "exhibit")

    # It does not count in the checkout that has applied it, either.
    record = shutil.copytree(records_of_bo / "runs/bos", site.folder / ".preflight/runs/bos")
    assert not is_reported()
    shutil.rmtree(record)
    assert is_reported()

    git(site, "commit", "--allow-empty", "-m", "Bo's work, rebased", at=COMMITTED_AT + 120)
    assert not is_reported()


def test_replay_says_why_a_wave_was_split(recorded):
    output = recorded.run("replay", "split", code=1)
    assert "c must wait, since targets that are not healthy go last" in output


def test_replay_quotes_the_journal_of_a_crashed_service(recorded):
    assert f"| {JOURNAL_LINE}" in recorded.run("replay", "crashed", code=1)


def test_read_only_command_is_not_listed_as_an_apply(recorded):
    modes = {
        run["run"]: run["mode"] for run in json.loads(recorded.run("runs", "--output", "json"))
    }
    assert modes == {"split": "apply", "question": "exec", "crashed": "health"}


@pytest.mark.parametrize(("run_id", "is_awaited"), [("question", False), ("split", True)])
def test_only_a_run_that_may_change_a_machine_makes_it_busy(
    recorded, monkeypatch, run_id, is_awaited
):
    monkeypatch.chdir(recorded.folder / ".preflight/runs" / run_id)  # a socket's path must be short
    events = Path("events.ndjson")
    events.write_text(events.read_text().splitlines(keepends=True)[0])  # the run has just started
    with socket.socket(socket.AF_UNIX) as engine:
        engine.bind(SOCKET_NAME)
        engine.listen()
        assert bool(find_active_runs(recorded.folder, ["c"], dry_run=False)) == is_awaited
