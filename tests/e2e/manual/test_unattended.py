"""The timer's units and the emergency command. ``debian13/test_shared_folder.py`` has screens."""

import os
import re
import shlex
import subprocess
import time
from contextlib import contextmanager

import pytest

from tests.support.pages import blocks
from tests.support.readme import run
from tests.support.shared_folder import GUIDE, LIST, LIST_SERVICE, SERVICE, open_inbox, write_units
from tests.support.site import Site
from tests.support.tools import needs_program
from tests.support.user_systemd import user_systemd
from tests.support.waiting import TIMEOUT_S, wait_until

pytestmark = needs_program("systemd-analyze", "git")
needs_root = pytest.mark.skipif(os.getuid() != 0, reason="needs root")


def lines_of(units, key):
    return re.findall(f"(?m)^{key}=(.*)", (units / SERVICE).read_text())


def test_systemd_accepts_the_units(tmp_path):
    units = write_units(tmp_path)
    done = subprocess.run(["systemd-analyze", "verify", *units.iterdir()], capture_output=True)
    assert (done.returncode, done.stderr) == (0, b"")
    assert (units / lines_of(units, "OnFailure")[0]).exists()


def test_only_a_pause_or_a_fresh_file_skips_a_turn(tmp_path):
    conditions = lines_of(write_units(tmp_path), "ExecCondition")

    def is_skipped():
        return any(subprocess.call(shlex.split(line)) for line in conditions)

    assert not is_skipped()  # the apply must report an unmounted share
    (tmp_path / "share/slides").mkdir(parents=True)
    for name in ("PAUSE", "Pause.txt", "slides/film.mp4"):
        assert not is_skipped()
        (tmp_path / "share" / name).touch()
        assert is_skipped()
        (tmp_path / "share" / name).unlink()


@contextmanager
def mounted(source, folder, options):
    folder.mkdir(exist_ok=True)
    subprocess.run(["mount", "-o", options, source, folder], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", folder], check=True)


@needs_root
@needs_program("mkfs.ext4", "debugfs")
@pytest.mark.parametrize(("seconds_ahead", "skips"), [(60, True), (365 * 86400, False)])
def test_file_from_the_future_skips_no_turn_but_a_fast_clock_does(tmp_path, seconds_ahead, skips):
    """Samba gives a file's own date as its time of change. Here, only a disk image can."""
    seed, disk = tmp_path / "seed", tmp_path / "disk"
    (seed / "slides").mkdir(parents=True)
    (seed / "slides/photo.jpg").touch()
    subprocess.run(["mkfs.ext4", "-q", "-d", seed, disk, "4M"], check=True)
    change = f"set_inode_field slides/photo.jpg ctime @{int(time.time()) + seconds_ahead}"
    subprocess.run(["debugfs", "-w", "-R", change, disk], check=True)
    conditions = lines_of(write_units(tmp_path), "ExecCondition")
    with mounted(disk, tmp_path / "share", "loop"):
        assert any(subprocess.call(shlex.split(line)) for line in conditions) == skips


@contextmanager
def turns(folder, status=200):
    """Yield ``systemctl``, the reports, and a function that starts a turn as the guide does."""
    with open_inbox() as inbox:
        inbox.status = status
        units = write_units(folder, f"http://127.0.0.1:{inbox.server_port}")
        with user_systemd(units) as systemctl:

            def turn():
                systemctl(*blocks(GUIDE, "sh")[0].removeprefix("sudo systemctl").split())
                wait_until(lambda: not systemctl("list-jobs", "--no-legend"), poll_s=0.1)
                return systemctl("is-active", SERVICE)

            yield systemctl, inbox.messages, turn


@needs_root
def test_list_follows_a_skipped_or_failed_turn_and_delays_none(tmp_path):
    site, share = Site(tmp_path / "museum"), tmp_path / "share"
    host = "{name: sign, address: 127.0.0.1, port: 1, username: admin}"
    site.write("preflight.yml", f"inventory: {{hosts: [{host}]}}")
    site.write("site.yml", blocks(GUIDE, "yaml")[0].replace("/mnt/signs", str(share)))
    (share / "slides").mkdir(parents=True)
    (share / "slides/Café [untill].png").write_text("x")
    with turns(tmp_path) as (_, reports, turn):
        assert turn() == "inactive"  # skipped, since that file is new
        assert "CANNOT SHOW:\n  Café [untill].png" in (share / LIST).read_text()

        (share / "slides/Café [untill].png").unlink()
        (tmp_path / "poster").write_text("x")
        (share / "slides/Fair.png").symlink_to(tmp_path / "poster")  # no link counts as new
        assert turn() == "failed"  # the screen is off
        assert "sign" in reports.get(timeout=TIMEOUT_S)
        assert "Should show:\n  Fair.png" in (share / LIST).read_text()
        assert "sign: DID NOT ANSWER on" in (share / LIST).read_text()
    assert {path.name for path in share.rglob("*")} == {"slides", "Fair.png", LIST}


def write_failing_project(folder):
    """Write a playbook that fails with the text of the returned file, while that file exists."""
    site, trouble = Site(folder / "museum"), folder / "trouble"
    (folder / "share").mkdir()
    site.write("preflight.yml", "inventory: {hosts: [{name: sign, transport: local}]}")
    is_fine = ["test", "!", "-e", str(trouble)]
    site.playbook({"shell": {"script": f"! cat {trouble} >&2", "unless": is_fine}})
    return trouble


@needs_root
def test_alarm_is_repeated_only_for_other_errors_or_after_a_success(tmp_path):
    trouble = write_failing_project(tmp_path)
    with turns(tmp_path) as (_, reports, turn):

        def messages_of_turn(state):
            assert turn() == state, (tmp_path / "preflight-slides.log").read_text()
            return [reports.get() for _ in range(reports.qsize())]

        trouble.write_text("Talk 1.pptx")
        (message,) = messages_of_turn("failed")
        assert message.startswith("The slides failed:\n! "), "the error comes first"
        assert "Talk 1.pptx" in message
        assert messages_of_turn("failed") == []

        (tmp_path / "share/PAUSE").touch()  # a skipped run is no success
        assert messages_of_turn("inactive") == []
        (tmp_path / "share/PAUSE").unlink()
        offline = "{name: hall, address: 127.0.0.1, port: 1, username: admin}"
        hosts = f"inventory: {{hosts: [{{name: sign, transport: local}}, {offline}]}}"
        (tmp_path / "museum/preflight.yml").write_text(hosts)
        assert messages_of_turn("failed") == []

        trouble.write_text("Talk 2.pptx")
        assert "Talk 2.pptx" in messages_of_turn("failed")[0]
        trouble.unlink()
        assert messages_of_turn("inactive") == []
        trouble.write_text("Talk 2.pptx")
        assert "Talk 2.pptx" in messages_of_turn("failed")[0]

        for mistake in ("first_typo", "second_typo"):  # errors from before the run starts
            (tmp_path / "museum/site.yml").write_text(f"tasks: [{{{mistake}: {{}}}}]")
            assert mistake in messages_of_turn("failed")[0]
        assert messages_of_turn("failed") == []


@needs_root
def test_alarm_that_was_not_delivered_is_sent_again(tmp_path):
    write_failing_project(tmp_path).write_text("Talk.pptx")
    with turns(tmp_path, status=503) as (_, reports, turn):
        assert [turn(), turn()] == ["failed", "failed"]
        assert reports.qsize() == 2


@needs_root
def test_read_only_share_fails_no_turn(tmp_path):
    site, share = Site(tmp_path / "museum"), tmp_path / "share"
    site.write("preflight.yml", "inventory: {hosts: [{name: sign, transport: local}]}")
    site.playbook({"shell": {"cmd": "true", "creates": "/"}})
    with mounted(share, share, "bind,ro"), turns(tmp_path) as (systemctl, reports, turn):
        assert turn() == "inactive"
        assert "sign" in (tmp_path / "preflight-slides.log").read_text()
        assert systemctl("is-active", LIST_SERVICE) == "failed"
        assert reports.empty()


def test_notice_shows_from_a_clone_that_is_behind_the_timer(tmp_path):
    timer, screen = Site(tmp_path / "museum"), tmp_path / "screen"
    hosts = "inventory: {hosts: [{name: sign, transport: local}]}\n"
    timer.write("preflight.yml", hosts + "warnings: {newer_commit: error}")
    timer.write(".gitignore", ".preflight")
    task = {"file": {"dest": str(screen), "content": "{{ 'leave' if notice else 'monday' }}"}}
    timer.playbook(task, vars={"notice": False})
    commit = "git add -A; git -c user.name=a -c user.email=a@example.org commit -m slide"
    history = f"""
        git init
        (export GIT_COMMITTER_DATE=2020-01-06T12:00; {commit} --date 2020-01-06T12:00)
        git clone . ../laptop
        sed -i s/monday/friday/ site.yml
        {commit}
    """
    subprocess.run(["sh", "-ec", history], cwd=timer.folder, check=True)
    (apply,) = lines_of(write_units(tmp_path), "ExecStart")
    run(timer.folder, f"{apply} --soak 0")
    assert screen.read_text() == "friday"

    (tmp_path / "laptop/home").symlink_to(timer.folder / "home")  # it has the notes of the machine
    show, take_back = blocks("docs/guides/browser-recipes.md", "sh")
    assert "newer_commit" in run(tmp_path / "laptop", take_back, code=1)
    run(tmp_path / "laptop", show)
    assert screen.read_text() == "leave"
