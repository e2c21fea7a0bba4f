"""The timer's units and the emergency command. ``debian13/test_shared_folder.py`` has screens."""

import re
import shlex
import subprocess

from tests.support.pages import blocks
from tests.support.readme import run
from tests.support.shared_folder import SERVICE, write_units
from tests.support.site import Site
from tests.support.tools import needs_program

pytestmark = needs_program("systemd-analyze", "git")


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
