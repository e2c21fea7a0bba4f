"""The expensive tests of ``../test_unattended.py``."""

import subprocess
from contextlib import contextmanager

from tests.e2e.manual.test_unattended import lines_of, mounted, needs_root
from tests.e2e.manual.test_unattended import pytestmark as pytestmark
from tests.support.pages import blocks
from tests.support.readme import run
from tests.support.shared_folder import GUIDE, LIST, LIST_SERVICE, SERVICE, open_inbox, write_units
from tests.support.site import Site
from tests.support.user_systemd import user_systemd
from tests.support.waiting import TIMEOUT_S, wait_until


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
def test_line_for_a_poster_does_not_wait_for_a_running_turn(tmp_path):
    site, poster, screen = Site(tmp_path / "museum"), tmp_path / "poster", tmp_path / "screen"
    site.write("preflight.yml", "inventory: {hosts: [{name: sign, transport: local}]}")
    hang = {"cmd": "sh", "args": ["-c", f"! test -e {poster} || {{ touch {screen}; sleep 600; }}"]}
    site.playbook({"shell": hang}, {"file": {"dest": str(screen), "ensure": "absent"}})
    poster.touch()
    with turns(tmp_path) as (systemctl, _, turn):
        edit = tmp_path / "units" / SERVICE
        edit.write_text(edit.read_text().replace("--soak 2m", "--soak 0"))
        systemctl("daemon-reload")
        systemctl("start", "--no-block", SERVICE)
        wait_until(screen.exists)
        poster.unlink()
        assert turn() == "inactive", (tmp_path / "preflight-slides.log").read_text()
        assert not screen.exists()


def test_systemd_accepts_the_units(tmp_path):
    units = write_units(tmp_path)
    done = subprocess.run(["systemd-analyze", "verify", *units.iterdir()], capture_output=True)
    assert (done.returncode, done.stderr) == (0, b"")
    assert (units / lines_of(units, "OnFailure")[0]).exists()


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
