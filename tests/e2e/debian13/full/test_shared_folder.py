"""The guide's units under a real systemd, with two real players. Only the waits are shortened."""

import json
import os
import re
import shutil
import time

import pytest
import yaml
from PIL import Image

from tests.e2e.debian13.full.test_browser_recipes import GUIDE as RECIPES
from tests.e2e.debian13.full.test_browser_recipes import RED, recipe, share_of
from tests.e2e.debian13.full.test_kiosk_folders import COPIES, wait_for_colour
from tests.e2e.debian13.full.test_kiosk_media import init
from tests.support.debian13 import TIMEOUT_S, Debian13
from tests.support.pages import ROOT, blocks
from tests.support.readme import run
from tests.support.shared_folder import GUIDE, LIST, SERVICE, TIMER, open_inbox, write_units
from tests.support.user_systemd import user_systemd
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(5 * TIMEOUT_S)]


@pytest.fixture
def inbox():
    with open_inbox() as server:
        yield server


def edit(file, old, new):
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new))


@pytest.fixture
def turn(tmp_path, inbox):
    """Lets the timer fire once, and expects the service's state. Returns the log."""
    units = write_units(tmp_path, f"http://127.0.0.1:{inbox.server_port}")
    edit(units / TIMER, "Tue..Sun 10..17:00/15", "*:*:0/3\nAccuracySec=1ms")
    edit(units / SERVICE, "--soak 2m", "--soak 1s")
    edit(units / SERVICE, "-cmin -1", "-cmin -0.00001")
    # systemd forgets the times of an inactive unit that nothing refers to.
    (units / "keep.target").write_text(f"[Unit]\nBefore={SERVICE}\n")
    with user_systemd(units) as systemctl:
        systemctl("start", "keep.target")

        def last_start():
            return systemctl("show", "-P", "InactiveExitTimestampMonotonic", SERVICE)

        def has_ended():
            return systemctl("is-active", SERVICE) in ("inactive", "failed") and not systemctl(
                "list-jobs", "--no-legend"
            )

        def turn(expected="inactive"):
            before = last_start()
            systemctl("start", TIMER)
            wait_until(lambda: last_start() != before, poll_s=0.1)
            systemctl("stop", TIMER)
            log = tmp_path / "preflight-slides.log"
            wait_until(has_ended, log.read_text, TIMEOUT_S, poll_s=0.5)
            assert systemctl("is-active", SERVICE) == expected, log.read_text()
            return log.read_text()

        yield turn


def draw_slide(path, colour):
    """Draw a slide with a white middle, since the guide's check fails on a single colour."""
    slide = Image.new("RGB", (160, 90), colour)
    slide.paste("white", (60, 30, 100, 60))
    slide.save(path)


def write_project(folder, **machines):
    """Write the guide's playbook with the recipe's notice, and a share with a blue slide."""
    project, slides = folder / "museum", folder / "share/slides"
    project.mkdir()
    slides.mkdir(parents=True)
    draw_slide(slides / "a.png", "blue")
    for machine in machines.values():
        machine.stand_in_for_systemd()
    init(project, **machines)
    playbook = yaml.safe_load(blocks(GUIDE, "yaml")[0].replace("/mnt/signs", str(slides.parent)))
    notice = recipe("srv/notice")
    notice["tasks"][-1] |= playbook["tasks"][-1]  # the lab has no service for the time zone
    (project / "site.yml").write_text(json.dumps(notice | {"health": playbook["health"]}))
    run(project, "preflight apply site.yml")
    return project, slides


def slides_on(*machines):
    return [machine.run(f"ls {COPIES}/media").split() for machine in machines]


def test_dropped_file_reaches_every_screen_and_trouble_is_reported(tmp_path, turn, inbox):
    with Debian13(tmp_path / "first") as first, Debian13(tmp_path / "second") as second:
        project, slides = write_project(tmp_path, first=first, second=second)
        on, off = f'"port": {second.port},', '"port": 1,'
        edit(project / "preflight.yml", on, off)
        draw_slide(slides / "b.png", "lime")
        (slides / "a.png").unlink()
        assert "offline" in turn()
        wait_for_colour(first, "#0f0")
        assert slides_on(first, second) == [["b.png"], ["a.png"]]

        edit(project / "preflight.yml", off, on)
        turn()
        wait_for_colour(second, "#0f0")
        assert inbox.messages.empty()

        (slides / "tour.mp4").write_bytes(bytes(500))
        turn("failed")
        assert "'tour.mp4' (damaged" in " ".join(inbox.messages.get(timeout=TIMEOUT_S).split())

        shutil.rmtree(slides)  # as if unmounted
        turn("failed")
        assert str(slides) in inbox.messages.get(timeout=TIMEOUT_S)
        assert slides_on(first, second) == [["b.png"]] * 2


def listed(share):
    """Return the lines under each heading of the list, for each screen."""
    parts = re.split(r"(?m)^Screen: (.*)\n=+$", (share / LIST).read_text())
    return {
        screen: dict(re.findall(r"(?m)^(\S.*):\n((?:  .*\n)+)", text)) | {"all": text}
        for screen, text in zip(parts[1::2], parts[2::2], strict=True)
    }


def test_damaged_film_in_one_branch_stops_no_poster_and_no_deletion(tmp_path, turn, inbox):
    project, share = tmp_path / "museum", tmp_path / "share"
    slides = share / "slides"
    project.mkdir()
    for name in ("city/Old.png", "north/Old talk.png", "south/Old quiz.png"):
        (slides / name).parent.mkdir(parents=True)
        draw_slide(slides / name, "blue")
    folders = re.search(r"`(\[/mnt/signs.*\])`", (ROOT / GUIDE).read_text())[1]
    text = blocks(GUIDE, "yaml")[0].replace("/mnt/signs/slides", folders)
    playbook = yaml.safe_load(text.replace("/mnt/signs", str(share)))
    del playbook["tasks"][0]  # the lab has no service for the time zone
    (project / "site.yml").write_text(json.dumps(playbook))

    with Debian13(tmp_path / "north") as north, Debian13(tmp_path / "south") as south:
        machines = north, south

        def on_each(command):
            return [sorted(machine.run(command).splitlines()) for machine in machines]

        for machine in machines:
            machine.stand_in_for_systemd()
        init(project, north=north, south=south)
        run(project, "preflight apply site.yml")

        for old in list(slides.glob("*/Old*")):
            old.unlink()
        poster = slides / "city/Fair [1.1.2020 to 31.12.2099].png"
        draw_slide(poster, "lime")
        os.utime(poster, (time.time() + 365 * 86400,) * 2)
        (slides / "north/Tour.mp4").write_bytes(bytes(500))  # north is the first wave
        turn("failed")
        assert "Tour.mp4" in inbox.messages.get(timeout=TIMEOUT_S)
        files = f"find {COPIES}/media/ -name '.*' -prune -o -type f -printf '%f\\n'"
        assert on_each(files) == [[poster.name]] * 2
        for machine in machines:
            wait_for_colour(machine, "#0f0")

        players = on_each("pgrep -x mpv")
        for is_idle in (False, True):
            if is_idle:
                turn("failed")
            screens = listed(share)
            assert re.search(r"Tour.mp4\n +Damaged", screens["north"]["CANNOT SHOW"])
            assert "CANNOT SHOW" not in screens["south"]
            for name in ("north", "south"):
                assert poster.name in screens[name]["Showing"]
                assert f"{name}: Has these files" in screens[name]["all"]
                assert "Old" not in screens[name]["all"]
        assert on_each("pgrep -x mpv") == players
        assert inbox.messages.empty()  # the second run failed with the same error
        assert on_each(files) == [[poster.name]] * 2

        (slides / "north/Tour.mp4").unlink()
        assert "Nothing restarted." in turn()
        assert on_each("pgrep -x mpv") == players
        assert "Tour" not in (share / LIST).read_text()


def test_notice_stays_up_until_the_pause_ends(tmp_path, turn, inbox):
    with Debian13(tmp_path / "first") as machine:
        project, slides = write_project(tmp_path, first=machine)
        laptop = tmp_path / "laptop"
        shutil.copytree(project, laptop, ignore=shutil.ignore_patterns(".preflight"))
        pause = slides.with_name("PAUSE")
        pause.touch()
        away = slides.rename(tmp_path / "away")  # the laptop has not mounted the share
        show = blocks(RECIPES, "sh")[0].strip()
        run(laptop, f"{show} --tags notice")
        assert "changed" not in run(laptop, show).splitlines()[-1]
        away.rename(slides)

        turn()
        wait_until(lambda: share_of(machine, RED) > 0.2, poll_s=1)
        machine.run("! pgrep -x mpv")

        pause.unlink()
        turn()
        wait_for_colour(machine, "#00f")
        assert inbox.messages.empty()
