"""The stores that are new in 0.18.0 still do their work after an upgrade.

The real release writes most stores in the test, because they name a path.
"""

import json
import shutil
import signal
import subprocess
from datetime import date, timedelta
from pathlib import Path

import pytest

from preflight.history.changes.database import query_changes
from tests.support import probe_plugin
from tests.support.command import environment
from tests.support.releases import Release
from tests.support.site import Site, sh
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.xdist_group("stores-0.18")  # compile the release once

TEAM = Path(__file__).with_name("team_36abdc6")
NOTES = "home/.local/state/preflight-tui/notes"
APPLIED_TO_HALL = [("anna", "Films"), ("anna", "Website"), ("bo", "Films")]


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    return Release("0.18.0", tmp_path_factory.mktemp("release"))


@pytest.fixture
def site(tmp_path):
    (tmp_path / "home").mkdir()
    return Site(tmp_path)


@pytest.fixture
def new_clone(site):
    """A checkout without records, whose machines have the journals of ``test_old_team.py``."""
    shutil.copytree(TEAM.with_name("team_0c8820c") / "project", site.folder, dirs_exist_ok=True)
    notes = shutil.copytree(TEAM / "notes", site.folder / NOTES)
    recently = date.today() - timedelta(days=2)  # entries expire after 400 days
    for file in notes.iterdir():
        file.write_text(file.read_text().replace("2027-01-08", recently.isoformat()))
    return site


def run_old(release, site, *args, code=0):
    outcome = release.preflight(site.folder, *args)
    assert outcome.code == code, outcome.out + outcome.err


def applied_to_hall(site):
    rows = (row for row in query_changes(site.folder, of_journals=True) if row.machine == "hall")
    return sorted((row.apply.user, row.task.name) for row in rows)


def git(site, *args):
    command = ["git", "-c", "user.name=a", *args]
    env = environment(site.folder)
    subprocess.run(command, cwd=site.folder, env=env, check=True, capture_output=True)


def test_journal_tells_a_new_clone_who_changed_what(new_clone):
    new_clone.run("changes", "--refresh")
    assert applied_to_hall(new_clone) == APPLIED_TO_HALL


def test_owner_tells_apart_two_people_with_one_user_name(release, site):
    site.playbook({"file": {"dest": str(site.folder / "volume"), "content": "committed"}})
    git(site, "init", "-b", "main")
    git(site, "config", "user.name", "a")
    git(site, "config", "user.email", "anna@example.org")
    git(site, "add", "site.yml", "preflight.yml")
    git(site, "commit", "-m", "Set the volume")
    site.edit("site.yml", "committed", "edited")
    run_old(release, site, "apply", "site.yml")
    git(site, "checkout", "site.yml")
    shutil.rmtree(site.folder / ".preflight")

    git(site, "config", "user.email", "bo@example.org")
    assert "[newer_commit]" in site.apply(code=1)
    assert site.read("volume") == "edited"
    git(site, "config", "user.email", "anna@example.org")
    site.apply()
    assert site.read("volume") == "committed"


def test_additions_to_the_state_make_a_killed_command_run_again(release, site):
    """Only a large state gets additions, and they outlast only a run that dies."""
    fillers = [{"name": f"{n} " + "long " * 40, "debug": {"msg": "hello"}} for n in range(60)]
    install = "mkdir -p out; if test -e mended; then touch out/done; else kill -9 $(cat pid); fi"
    site.playbook(
        *fillers,
        {"name": "First", **sh("touch first", creates=str(site.folder / "first"))},
        {"name": "Install", **sh(install, creates=str(site.folder / "out"))},
    )
    command = ["sh", "-c", f"echo $$ >pid; exec {release.shell_command} apply site.yml"]
    options = {"env": environment(site.folder), "capture_output": True, "timeout": 5 * TIMEOUT_S}
    assert subprocess.run(command, cwd=site.folder, **options).returncode == -signal.SIGKILL
    (additions,) = site.folder.glob(".preflight/state/here/.*.additions")
    assert "install" in json.loads(additions.read_text().splitlines()[-1])["in_progress"]

    shutil.rmtree(site.folder / NOTES)  # the machine's tracking files have the same mark
    site.write("mended", "")
    site.apply()
    assert site.read("out/done") == ""


def test_plugin_learns_of_its_interrupted_one_off_command(release, site):
    probe_plugin.write(site.folder)
    params = json.dumps({"apply": "ApplyResult(error='no' * (not ctx.interrupted))"})
    command = ["exec", "-t", "here", "--module", "probe", "--params", params, "--apply"]
    run_old(release, site, *command, code=1)
    site.run(*command)


def test_bundle_of_format_10_keeps_its_links(release, site):
    site.write("videos/a.mp4", "video").with_name("now.mp4").symlink_to("a.mp4")
    site.playbook({"sync": {"src": "videos", "dest": str(site.folder / "out")}})
    run_old(release, site, "stage", "site.yml")
    shutil.rmtree(site.folder / "videos")
    (bundle,) = site.folder.glob("dist/bundles/*.zip")
    site.run("apply", "--bundle", str(bundle), "-t", "here")
    assert (site.folder / "out/now.mp4").readlink() == Path("a.mp4")
    assert site.read("out/now.mp4") == "video"
