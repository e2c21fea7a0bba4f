"""A day of the film player of docs/guides/desktop.md, judged by what its monitor shows."""

import time

import pytest
from PIL import Image

from tests.support.command import RunningCommand
from tests.support.desktop_guide import move_to_desktops
from tests.support.example import copy_example
from tests.support.git_server import git
from tests.support.labs import require_lab
from tests.support.qemu import TIMEOUT_S, VirtualMachine
from tests.support.vm import DESKTOP_VM, connection

pytestmark = DESKTOP_VM

GREEN, BLUE, WHITE, BLACK = (0, 160, 0), (0, 0, 200), (255, 255, 255), (0, 0, 0)
# The emulated machine has no graphics processor and no sound card.
MPV_SETTINGS = "vo=x11\nprofile=sw-fast\nao=null\n"


def write_film(path, colour):
    """Write a film in which a white bar moves across one colour, in the shape of the screen."""
    frames = [Image.new("RGB", (160, 100), colour) for _ in range(60)]
    for number, frame in enumerate(frames):
        frame.paste(WHITE, (2 * number, 0, 2 * number + 32, 100))
    frames[0].save(path, save_all=True, append_images=frames[1:], duration=2000)


def share_of(colour, screen):
    """Return how much of the screen has the colour, give or take the player's rounding."""
    close = [
        count
        for count, other in screen.getcolors(screen.width * screen.height)
        if all(abs(a - b) <= 8 for a, b in zip(colour, other, strict=True))
    ]
    return sum(close) / (screen.width * screen.height)


def watch_monitor(machine, dump):
    """Yield pictures of the monitor, until the caller has seen what it waits for."""
    deadline = time.monotonic() + TIMEOUT_S
    while time.monotonic() < deadline:
        machine.screenshot(dump)
        with Image.open(dump) as screen:
            yield screen.convert("RGB")
        time.sleep(3)
    pytest.fail(f"the monitor still shows {dump}")


def wait_for_film(machine, dump, colour):
    """Wait for two different frames of the film, each with nothing else on the screen."""
    frames = set()
    for screen in watch_monitor(machine, dump):
        background = share_of(colour, screen)
        if background > 0.75 and background + share_of(WHITE, screen) > 0.98:
            frames.add(screen.tobytes())
        if len(frames) == 2:
            return


def wait_for_darkness(machine, dump):
    for screen in watch_monitor(machine, dump):
        if share_of(BLACK, screen) == 1:
            return


@pytest.mark.parametrize("hour", ["02", "12"])
def test_player_survives_new_films_a_bad_change_and_the_night(tmp_path, hour):
    museum = tmp_path / "museum"

    def roll_out(*flags, code=0):
        arguments = ["apply", "players.yml", "-t", "cinema", "--waves", "1", "--soak", "1s", *flags]
        with RunningCommand(museum, arguments) as process:
            outcome = process.end()
        print(outcome.out, outcome.err)
        assert outcome.code == code
        return outcome.out

    def edit(name, old, new):
        text = (museum / name).read_text()
        assert old in text
        (museum / name).write_text(text.replace(old, new))

    with VirtualMachine(require_lab("vm-desktop"), tmp_path) as machine:
        machine.set_clock(f'TZ="Europe/Berlin" tomorrow {hour}:00')
        machine.write("/etc/mpv/mpv.conf", MPV_SETTINGS)
        copy_example(museum, {"cinema": connection(machine)})
        move_to_desktops(museum)
        edit("players.yml", "{condition: always}", f"{{condition: always, timeout: {TIMEOUT_S}}}")
        edit("players.yml", "retries: 6", "retries: 9")  # the desktop needs minutes to start
        (museum / "films/first.mp4").unlink()
        write_film(museum / "films/spring.gif", GREEN)
        git(museum, "init", "-q")
        git(museum, "add", "players.yml")
        git(museum, "commit", "-qm", "Open the museum")

        # The first apply restarts the machine. The second one changes nothing.
        boot_id = machine.run("cat /proc/sys/kernel/random/boot_id")
        assert "health: healthy" in roll_out()
        assert machine.run("cat /proc/sys/kernel/random/boot_id") != boot_id
        assert machine.run("date +%H") == hour
        wait_for_film(machine, tmp_path / "first.png", GREEN)
        assert "changed" not in roll_out().splitlines()[-1]

        if hour == "02":  # the next rollout finds the screen dark
            machine.set_clock("5 minutes")
            wait_for_darkness(machine, tmp_path / "dark-again.png")
        (museum / "films/spring.gif").unlink()
        write_film(museum / "films/summer.gif", BLUE)
        roll_out("--tags", "films")
        wait_for_film(machine, tmp_path / "new-film.png", BLUE)

        # Every task succeeds, and the player runs, but its picture stands still.
        edit("players.yml", "--fullscreen", "--fullscreen --pause")
        git(museum, "commit", "-qam", "Break the player")
        verdict = roll_out(code=1).partition("health: UNHEALTHY\n")[2].partition("\n")[0]
        assert "Motion: " in verdict
        assert "did not move" in verdict
        git(museum, "revert", "--no-edit", "HEAD")
        assert "health: healthy" in roll_out()
        wait_for_film(machine, tmp_path / "restored.png", BLUE)

        machine.set_clock("5 minutes" if hour == "02" else "18:29:50")
        wait_for_darkness(machine, tmp_path / "night.png")
        assert "Monitor is Off" in machine.run("runuser -u kiosk -- xset -display :0 q")
        machine.set_clock("tomorrow 09:29:50")
        wait_for_film(machine, tmp_path / "morning.png", BLUE)
