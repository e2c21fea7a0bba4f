"""linux-kiosk with site_folder and media_folder: the real Apache, Chromium, mpv and labwc."""

import json
import os
import shutil
import subprocess

import pytest
from PIL import Image

from tests.support.command import preflight
from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory
from tests.support.kiosk_site import sound
from tests.support.readme import run
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]

SITE = "http://127.0.0.1:28417"
ANY_MEDIA = "--ignore-warning media_unplayable"
COPIES = "/var/lib/preflight-kiosk"
LOGS = "/home/kiosk/.local/state/preflight"
PAGE = '<body><script type="module" src="/assets/%s.js"></script>'
# The page reports by asking for a missing file, which the server logs.
SCRIPT = """
await WebAssembly.instantiateStreaming(fetch("/empty.wasm"));
document.body.style = "background: repeating-linear-gradient(green, white 40px); height: 90vh";
localStorage.first ??= "NAME";
fetch(`/NAME-after-${localStorage.first}.report`);
"""
OWN_PLAYER = {
    "uses": "preflight/linux-app",
    "with": {"name": "player", "username": "kiosk", "command": "sleep", "args": ["infinity"]},
}


@pytest.fixture
def machine(tmp_path):
    with Debian13(tmp_path / "first") as machine:
        machine.stand_in_for_systemd()
        write_inventory(tmp_path, first=machine)
        yield machine


def write_playbook(folder, *, health=(), after=(), **inputs):
    tasks = [{"uses": "preflight/linux-kiosk", "with": inputs}, *after]
    (folder / "site.yml").write_text(json.dumps({"become": True, "tasks": tasks, "health": health}))


def apply(folder, *, code=0, flags="", **inputs):
    write_playbook(folder, **inputs)
    return " ".join(run(folder, f"preflight apply site.yml {flags}", code).split())


def health_of(app):
    return {"shell": {"cmd": "preflight-app", "args": ["health", app]}}


def build(folder, name, script=SCRIPT):
    dist = folder / "dist"
    shutil.rmtree(dist, ignore_errors=True)
    (dist / "assets").mkdir(parents=True)
    (dist / "index.html").write_text(PAGE % name)
    (dist / f"assets/{name}.js").write_text(script.replace("NAME", name))
    (dist / "empty.wasm").write_bytes(b"\0asm\1\0\0\0")
    return dist


def add_picture(folder, name, colour):
    (folder / "films" / name).parent.mkdir(parents=True, exist_ok=True)
    Image.new("RGB", (160, 90), colour).save(folder / "films" / name)


def add_film(folder, machine, name, colour):
    machine.run(f"mpv av://lavfi:color={colour}:s=160x90:r=5:d=3 --ovc=libx264 -o /tmp/film.mp4")
    (folder / "films").mkdir(exist_ok=True)
    shutil.copy(machine.root / "tmp/film.mp4", folder / "films" / name)


def colour_on(machine, place="20,20"):
    pixel = machine.run(f"grim -g '{place} 1x1' -t ppm - | tail -c 3 | od -An -tu1", "kiosk")
    return "#" + "".join("f" if int(part) > 127 else "0" for part in pixel.split())


def wait_for_colour(machine, colour, place="20,20"):
    wait_until(
        lambda: colour_on(machine, place) == colour, lambda: machine.run(f"cat {LOGS}/*.log"), 90
    )


def apps_on(machine):
    return machine.run("ls /etc/preflight/apps").split()


def test_site_works_as_on_a_web_host(tmp_path, machine):
    dist = build(tmp_path, "one")
    (dist / "de").mkdir()
    for name in ("de/index.html", "about.html", "a ü.mp4"):
        (dist / name).write_text(name)
    apply(tmp_path, site_folder="dist", allowed_urls=["example.org"], keyboard=True)
    machine.wait_for(f"grep one-after-one {LOGS}/kiosk-site.log")
    run(tmp_path, "preflight check site.yml --exit-code")

    def get(path, flags=""):
        return machine.run(f"curl -sL -w ' %{{http_code}}' {flags} {SITE}{path}")

    start = f"{PAGE % 'one'} 200"
    assert get("/rooms/3") == get("/rooms/v1.2", "-H 'Accept: text/html'") == start
    assert get("/assets/") == get("/etc/passwd") == start
    assert get("/de") == "de/index.html 200"
    assert get("/about") == "about.html 200"
    assert get("/a%20%C3%BC.mp4", "-r 5-") == "mp4 206"
    assert get("/assets/missing.js").endswith(" 404")
    assert machine.run("ss -Hltn | awk '{ print $4 }'") == "127.0.0.1:28417"


def test_new_build_replaces_the_old_one_and_keeps_the_storage(tmp_path, machine):
    build(tmp_path, "one")
    apply(tmp_path, site_folder="dist", health=[health_of("browser")])
    unchanged = f"stat -c '%i %z' {COPIES}/site/empty.wasm; pgrep -x labwc"
    before = machine.run(unchanged)
    build(tmp_path, "two")
    apply(tmp_path, site_folder="dist")
    machine.wait_for(f"grep two-after-one {LOGS}/kiosk-site.log")
    assert machine.run(unchanged) == before
    assert machine.run(f"find {COPIES} -name '*.js'") == f"{COPIES}/site/assets/two.js"


def test_missing_content_leaves_the_old_site(tmp_path, machine):
    build(tmp_path, "one")
    apply(tmp_path, site_folder="dist")
    machine.run("touch /run/before")
    (build(tmp_path, "two") / "index.html").unlink()
    for inputs in ({"site_folder": "dist"}, {"site_folder": "typo"}, {"media_folder": "typo"}):
        write_playbook(tmp_path, **inputs)
        outcome = preflight(tmp_path, "apply", "site.yml")
        assert (outcome.code, "on the controller" in outcome.err) == (2, True)
    folders = f"{COPIES} /etc/preflight/kiosk /etc/preflight/apps"
    assert machine.run(f"find {folders} -cnewer /run/before") == ""


def test_blank_build_stops_at_the_first_machine(tmp_path, machine):
    inputs = {"site_folder": "dist", "health": [health_of("browser"), {"screen": {}}]}
    with Debian13(tmp_path / "second") as second:
        second.stand_in_for_systemd()
        write_inventory(tmp_path, first=machine, second=second)
        build(tmp_path, "one")
        apply(tmp_path, **inputs)
        build(tmp_path, "two", "throw 1")
        output = apply(tmp_path, **inputs, flags="--waves 1,rest --soak 0", code=1)
        assert "Unhealthy: first" in output
        assert second.run(f"ls {COPIES}/site/assets") == "one.js"


def test_media_loop_by_name_with_nothing_in_between(tmp_path, machine):
    add_picture(tmp_path, "2 $(red).png", "#f00")
    add_film(tmp_path, machine, "10.MTS", "blue")
    add_picture(tmp_path, "more/-green.jpg", "#0f0")
    add_picture(tmp_path, ".hidden.png", "#fff")
    for thumbnail in ("Thumbs.db", "10.THM"):
        shutil.copy(tmp_path / "films/.hidden.png", tmp_path / "films" / thumbnail)
    unplayable = {"3.mp4": b"x", "4.wav": sound(9), "5.jpg": b"x" * 99, "6.txt": b"text\n" * 999}
    for name, data in unplayable.items():
        (tmp_path / "films" / name).write_bytes(data)
    args = ["--image-display-duration=3"]
    apply(tmp_path, media_folder="films", args=args, health=[health_of("player")], flags=ANY_MEDIA)
    run(tmp_path, f"preflight check site.yml --exit-code {ANY_MEDIA}")
    wait_for_colour(machine, "#f00")
    seen = ["#f00"]

    def has_looped():
        if (colour := colour_on(machine)) != seen[-1]:
            seen.append(colour)
        return len(seen) == 4

    wait_until(has_looped)
    assert seen == ["#f00", "#00f", "#0f0", "#f00"]
    log = machine.run(f"cat {LOGS}/player.log")
    assert [log.count(f"skipped {COPIES}/media/{name}") for name in unplayable] == [1] * 4, log
    assert "crash" not in log
    assert machine.run("id -Gn kiosk") == "kiosk video"


def test_still_picture_is_healthy_until_the_player_freezes(tmp_path, machine):
    add_picture(tmp_path, "a.png", "#f00")
    args = ["--image-display-duration=inf"]
    apply(tmp_path, media_folder="films", args=args, health=[health_of("player")])
    frozen = machine.run("pgrep -x mpv")
    machine.run(f"kill -STOP {frozen}")
    machine.wait_for("preflight-app status | grep unhealthy")
    machine.wait_for(f"pgrep -x mpv | grep -vx {frozen}")


def test_keys_and_clicks_do_not_control_the_player(tmp_path, machine):
    add_picture(tmp_path, "a.png", "#f00")
    add_picture(tmp_path, "b.png", "#00f")
    # The lab has no input devices, so mpv gets the presses from a script. Each would stop the loop.
    (machine.root / "srv/press.lua").write_text(
        'mp.register_event("playback-restart", function()'
        ' mp.command("keypress MBTN_RIGHT; keypress q") print("pressed") end)'
    )
    args = ["--script=/srv/press.lua", "--msg-level=press=info", "--image-display-duration=3"]
    apply(tmp_path, media_folder="films", args=args)
    wait_for_colour(machine, "#00f")
    assert "pressed" in machine.run(f"cat {LOGS}/player.log")


def test_film_on_a_dark_screen_is_no_freeze(tmp_path, machine):
    add_film(tmp_path, machine, "a.mp4", "blue")
    apply(tmp_path, media_folder="films")
    wait_for_colour(machine, "#00f")
    machine.run("wlopm --off '*'", "kiosk")
    machine.run("preflight-app health player")
    machine.run("preflight-app restart player && preflight-app health player")
    machine.run("wlopm --on '*'", "kiosk")
    wait_for_colour(machine, "#00f")


def test_film_that_stands_still_is_unhealthy(tmp_path, machine):
    add_film(tmp_path, machine, "a.mp4", "blue")
    apply(tmp_path, media_folder="films", args=["--keep-open=always", "--loop-playlist=no"])
    machine.wait_for("preflight-app status | grep 'unhealthy.*probe'")


@pytest.mark.parametrize(("name", "cause"), [(".gitkeep", "nothing to play"), ("a.jpg", "a.jpg")])
def test_player_with_nothing_to_play_is_unhealthy(tmp_path, machine, name, cause):
    (tmp_path / "films").mkdir()
    (tmp_path / "films" / name).write_text("broken")
    health = [health_of("player")]
    output = apply(tmp_path, media_folder="films", health=health, flags=ANY_MEDIA, code=1)
    assert cause in output.partition("last output")[2]


def test_media_get_a_backup_and_survive_an_empty_clone(tmp_path, machine):
    add_picture(tmp_path, "a.png", "#f00")
    (tmp_path / "films/.gitignore").write_text("*.png\n")
    git = "git init -q && git add films preflight.yml && git -c user.name=a -c user.email=a@b"
    subprocess.run(f"{git} commit -qm a && git clone -q . b", shell=True, cwd=tmp_path, check=True)
    apply(tmp_path, media_folder="films")
    os.remove(tmp_path / "films/a.png")
    add_picture(tmp_path, "b.png", "#00f")
    assert "conflicting_tasks" not in apply(tmp_path, media_folder="films")
    wait_for_colour(machine, "#00f")
    assert machine.run(f"find {COPIES}/media.saved -name 'a*.png*'")
    apply(tmp_path / "b", media_folder="films")
    assert machine.run(f"ls {COPIES}/media") == "b.png"


def test_reviewed_switches_remove_the_former_apps(tmp_path, machine):
    build(tmp_path, "one")
    add_picture(tmp_path, "a.png", "#f00")
    for inputs, apps in [
        ({"site_folder": "dist"}, ["browser", "kiosk-site"]),
        ({"media_folder": "films"}, ["player"]),
        ({"site_folder": "dist"}, ["browser", "kiosk-site"]),
        ({"url": "about:blank"}, ["browser"]),
        ({"media_folder": "films"}, ["player"]),
        ({"media_folder": "films", "state": "absent"}, []),
    ]:
        write_playbook(tmp_path, **inputs)
        run(tmp_path, "preflight check site.yml --save review.json")
        run(tmp_path, "preflight apply --reviewed review.json")
        assert apps_on(machine) == apps
        run(tmp_path, "preflight check site.yml --exit-code")
    assert machine.run(f"ls {COPIES}/media; find /etc/xdg -name 'preflight*'") == "a.png"


def test_strict_umask_hides_nothing_from_the_kiosk(tmp_path, machine):
    machine.run("echo 'Defaults umask=077' >/etc/sudoers.d/strict")
    add_picture(tmp_path, "a.png", "#f00")
    build(tmp_path, "one")
    apply(tmp_path, site_folder="dist", idle_minutes=0)
    assert machine.run(f"find /etc/preflight /etc/chromium {COPIES} -type d ! -perm -o+rx") == ""
    apply(tmp_path, media_folder="films")
    wait_for_colour(machine, "#f00")


def test_own_player_is_neither_replaced_nor_removed(tmp_path, machine):
    add_picture(tmp_path, "a.png", "#f00")
    apply(tmp_path, after=[OWN_PLAYER])
    machine.run("touch /run/before")
    assert "your own app player" in apply(tmp_path, media_folder="films", code=1)
    assert machine.run("find /etc -newer /run/before -type f") == ""
    for state in ("present", "absent"):
        apply(tmp_path, state=state)
        assert apps_on(machine) == ["player"]


@pytest.mark.parametrize(("kind", "program"), [("site_folder", "apache2"), ("media_folder", "mpv")])
def test_missing_program_fails_before_the_screen_changes(tmp_path, machine, kind, program):
    build(tmp_path, "one")
    machine.run(f"rm $(command -v {program})")
    output = apply(tmp_path, **{kind: "dist"}, flags="--skip-tags packages", code=1)
    assert f"{kind} needs the package" in output
    machine.run("test ! -e /etc/preflight/kiosk")


@pytest.mark.parametrize("has_pulseaudio", [False, True])
def test_extras_only_warn_without_a_network(tmp_path, machine, has_pulseaudio):
    machine.run("dpkg -r --force-depends fonts-noto-core pipewire-alsa; rm /etc/apt/sources.list")
    if has_pulseaudio:
        machine.run("ln -s true /usr/bin/pulseaudio")
    output = apply(tmp_path)
    missing = "fonts-noto-core" if has_pulseaudio else "fonts-noto-core pipewire-alsa"
    assert f"the kiosk runs without {missing}: apply again" in output
    session = machine.run("pgrep -x labwc")
    run(tmp_path, "preflight check site.yml --save review.json")
    run(tmp_path, "preflight apply --reviewed review.json")
    apply(
        tmp_path, flags="--waves 1,rest --soak 0", health=[{"shell": {"script": "pgrep -x labwc"}}]
    )
    assert machine.run("pgrep -x labwc") == session


# Halts mpv just after it has asked for the full screen, until labwc has stopped waiting for it.
LATE_PLAYER = f"""
cd {COPIES}/media
WAYLAND_DEBUG=1 /etc/preflight/kiosk/player.sh 2>&1 | {{
  grep -q set_fullscreen && pkill -STOP mpv && sleep 1 && pkill -CONT mpv
  cat >/dev/null
}}
"""


@pytest.mark.parametrize(
    ("rotate", "size", "corner"),
    [(0, (1120, 630), "1270,710"), (90, (90, 160), "710,1270")],
    ids=["nearly as large as the screen", "small and rotated"],
)
def test_player_that_answers_labwc_late_fills_the_screen(tmp_path, machine, rotate, size, corner):
    (tmp_path / "films").mkdir()
    Image.new("RGB", size, "blue").save(tmp_path / "films/a.png")
    apply(tmp_path, media_folder="films", rotate=rotate)
    machine.run("preflight-app stop player")
    for _ in range(6):  # the halt hits the moment about every second time
        wait_for_colour(machine, "#000")
        machine.start(LATE_PLAYER, "kiosk")
        wait_until(lambda: colour_on(machine, corner) == "#00f", poll_s=0.5)
        machine.run("pkill -KILL mpv")


def test_player_that_starts_in_the_dark_fills_the_screen_in_the_morning(tmp_path, machine):
    add_picture(tmp_path, "a.png", "#00f")
    apply(tmp_path, media_folder="films")
    machine.run("wlopm --off '*'", "kiosk")
    machine.run("preflight-app restart player && preflight-app health player")
    machine.run("wlopm --on '*'", "kiosk")
    wait_until(lambda: colour_on(machine) == colour_on(machine, "1270,710") == "#00f", poll_s=0.5)
