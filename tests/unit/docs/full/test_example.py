"""The expensive tests of ``../ci/test_example.py``."""

import re
import shutil
import subprocess
import sys

import pytest
import yaml

from tests.support.command import preflight
from tests.support.desktop_guide import FILES, NIGHT_SCRIPT, move_to_desktops
from tests.support.example import copy_example
from tests.support.stub_programs import write_program

XSET = """case $1 in
  q) if grep -q off "$0.last"; then echo '  Monitor is Off'; fi ;;
  *) echo "$*" | tee "$0.last" ;;
esac"""


def test_copy_is_valid_without_warnings(tmp_path):
    copy_example(tmp_path)
    assert "pjlink" in preflight(tmp_path, "plugin", "list").out
    outcome = preflight(tmp_path, "validate", "site.yml", "--strict")
    assert (outcome.code, outcome.err) == (0, "")
    assert "ok; targets 8" in outcome.out


def test_playbooks_for_desktops_are_valid_without_warnings(tmp_path):
    copy_example(tmp_path)
    move_to_desktops(tmp_path)
    playbooks = ["browsers.yml", "players.yml", "exhibits.yml"]
    outcome = preflight(tmp_path, "validate", "--strict", *playbooks)
    assert (outcome.code, outcome.err) == (0, "")


def test_help_prints_the_whole_files_for_desktops(tmp_path):
    page = preflight(tmp_path, "help", "desktop").out
    assert [name for name, text in FILES.items() if text not in page] == []


def test_clone_without_films_cannot_empty_a_desktops_player(tmp_path):
    copy_example(tmp_path, hosts={"cinema": {"transport": "local"}})
    (tmp_path / "films/first.mp4").unlink()
    (tmp_path / "player").mkdir()
    (tmp_path / "player/day.mp4").touch()
    tasks = yaml.safe_load(FILES["players.yml"])["tasks"]
    (films,) = (task for task in tasks if task["name"] == "Films")
    films["sync"]["dest"] = str(tmp_path / "player")
    (tmp_path / "films.yml").write_text(yaml.safe_dump({"tasks": [films]}))
    outcome = preflight(tmp_path, "apply", "films.yml", "-t", "cinema")
    assert outcome.code == 1
    assert "has only placeholders" in outcome.out
    assert (tmp_path / "player/day.mp4").exists()


@pytest.mark.skipif(not shutil.which("sh"), reason="no POSIX shell")
@pytest.mark.parametrize(
    ("on", "off", "lit", "dark"),
    [
        ("0930", "1830", "0930 1829", "0008 0929 1830"),
        ("0800", "0100", "0800 2359 0059", "0100 0759"),
    ],
)
def test_screen_follows_its_hours(tmp_path, on, off, lit, dark):
    template = FILES[NIGHT_SCRIPT]
    script = re.sub(
        r"\{\{ screen_(\w+).*", lambda match: {"on": on, "off": off}[match[1]], template
    ).replace("/run/", f"{tmp_path}/")
    write_program(tmp_path / "date", 'echo "$NOW"')
    write_program(tmp_path / "xset", XSET)
    write_program(tmp_path / "pgrep", "exit 1")
    for times, expected in ((lit, "-dpms\n"), (dark, "dpms force off\n")):
        for now in times.split():
            env = {"PATH": f"{tmp_path}:/usr/bin:/bin", "NOW": now}
            command = [shutil.which("sh"), "-c", script]
            assert subprocess.check_output(command, env=env, text=True) == expected, now


@pytest.mark.skipif(sys.platform != "linux", reason="the script is for Linux")
def test_a_woken_screen_goes_dark_again(tmp_path):
    template = FILES[NIGHT_SCRIPT]
    script = re.sub(r"\{\{ screen_on.*", "2400", template)  # it never opens
    script = re.sub(r"\{\{ screen_off.*", "0000", script).replace("/run/", "./")
    write_program(tmp_path / "screen-hours", script)
    write_program(tmp_path / "systemctl", "screen-hours")
    write_program(tmp_path / "xset", XSET)
    write_program(tmp_path / "pgrep", "exit 1")

    def run(command):
        env = {"PATH": f"{tmp_path}:/usr/bin:/bin"}
        return subprocess.check_output(["sh", "-c", command], cwd=tmp_path, env=env, text=True)

    assert run("screen-hours; screen-hours wake") == "dpms force off\n-dpms\n"
    assert run("touch -d '4 minutes ago' *.woken; screen-hours") == "-dpms\n"
    for moment in ("5 minutes ago", "tomorrow"):  # or the clock was set back
        assert run(f"touch -d '{moment}' *.woken; screen-hours") == "dpms force off\n"

    write_program(tmp_path / "xset", "exit 0")  # as on a server without power saving
    assert run("screen-hours 2>&1 || echo failed").endswith("can sleep?\nfailed\n")
