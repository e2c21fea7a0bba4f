"""Records of real runs of the README's playbook, on two machines of the Debian 13 lab.

They are those of release 0.12.0, so they also prove that its records open. Those named ``signs-*``
are of 0.14.0, on three machines with their own folders and hours. To record others, run
``python -m tests.support.kiosk_records FOLDER [signs]`` as root, with that ``preflight`` in PATH.
"""

import lzma
import re
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

import yaml
from PIL import Image

from tests.support.debian13 import Debian13, write_inventory
from tests.support.pages import blocks

FOLDER = Path(__file__).parents[1] / "tui/kiosk_records"
_LOGIN = "http://staff:hunter2@127.0.0.1:28417/"


def record_lines(name: str) -> list[bytes]:
    return lzma.decompress((FOLDER / f"{name}.ndjson.xz").read_bytes()).splitlines()


def _recorder(project, out):
    playbook = yaml.safe_load(blocks("README.md", "yaml")[1])

    def record(name, command, *flags, **inputs):
        playbook["tasks"][0]["with"] = inputs
        (project / "site.yml").write_text(yaml.safe_dump(playbook))
        subprocess.run(
            ["preflight", command, "site.yml", "-q", "--run-id", name, *flags], cwd=project
        )
        text = (project / ".preflight/runs" / name / "events.ndjson").read_text()
        text = text.replace(str(project), "/museum").replace(str(Path.home()), "/home/admin")
        text = re.sub(r'"/[^"]*/(core/preflight|\.venv)/', r'"/opt/\1/', text)
        (out / f"{name}.ndjson.xz").write_bytes(lzma.compress(text.encode()))

    return record


def _record_all(project, hall, out):
    record = _recorder(project, out)

    def draw(name, turn):
        Image.linear_gradient("L").rotate(turn).save(project / "films" / name)

    page = project / "site/index.html"
    page.parent.mkdir()
    page.write_text("<h1>Welcome to the museum</h1>\n")
    record("first-check", "check", site_folder="site")
    record("first-apply", "apply", site_folder="site")
    record("login", "check", url=_LOGIN, allowed_urls=["example.org"], idle_minutes=5)
    record("token", "check", url="http://127.0.0.1:28417/?token=hunter2")
    record("absent", "check", state="absent")
    record("odd", "check", site_folder="site", rotate="{{ 90 if target.name == 'hall' else 180 }}")
    hall.run("cp -p /etc/preflight/kiosk/labwc.sh /run; echo >>/etc/preflight/kiosk/labwc.sh")
    record("drift", "check", site_folder="site")
    hall.run("cp -p /run/labwc.sh /etc/preflight/kiosk")
    page.write_text("<!-- <h1>Hello from the museum</h1>\n")
    record("page", "check", site_folder="site")
    record("edit", "check", site_folder="site", rotate=90, screen_hours=["tue-sun 09:30-18:00"])
    record("failure", "apply", site_folder="site")

    (project / "films").mkdir()
    for turn, name in enumerate(["1-welcome.png", "2-dinosaurs.png", "3-cafe.png"]):
        draw(name, turn)
    record("to-films", "apply", media_folder="films")
    (project / "films/3-cafe.png").unlink()
    draw("2-dinosaurs.png", 20)
    draw("4-shop.png", 40)
    record("films", "check", media_folder="films")


def _record_signs(project, out):
    record = _recorder(project, out)

    def draw(*names):
        for name in names:
            (path := project / f"films/{name}.png").parent.mkdir(parents=True, exist_ok=True)
            Image.linear_gradient("L").rotate(sum(name.encode()) % 90).save(path)

    signs = {"media_folder": "films/{{ target.name }}"}
    draw("hall/summer", "lobby/welcome", "shop/sale")
    record("signs-first", "apply", **signs)
    record("signs-emptied", "check", media_folder="")
    (project / "films/hall/summer.png").unlink()
    draw("hall/concert", "lobby/tickets", "shop/books")
    hours = {"hall": "tue-sun 09:00-18:00", "lobby": "mon-sun 08:00-22:00", "shop": ""}
    signs["screen_hours"] = f"{{{{ {hours}[target.name] }}}}"  # record while these are open
    signs["rotate"] = "{{ 90 if target.name == 'shop' else 0 }}"
    record("signs-check", "check", **signs)
    record("signs-apply", "apply", **signs)
    for picture in project.glob("films/*/*"):
        Image.new("L", (256, 256)).save(picture)
    record("signs-halt", "apply", **signs)
    record("signs-page", "apply", "-t", "lobby", url="/etc/os-release", allowed_urls=["a.test"])
    record("signs-unlocked", "check", "-t", "lobby", url="/etc/os-release")
    record("signs-no-page", "check", "-t", "lobby")
    for name in ("first", "page"):
        (out / f"signs-{name}.ndjson.xz").unlink()


def main(out, scene=""):
    with tempfile.TemporaryDirectory() as temporary, ExitStack() as labs:
        project, names = Path(temporary), ["lobby", "hall", "shop"][: 3 if scene else 2]
        machines = {name: labs.enter_context(Debian13(project / name)) for name in names}
        for machine in machines.values():
            machine.stand_in_for_systemd()
        write_inventory(project, **machines)
        if scene:
            _record_signs(project, Path(out))
        else:
            _record_all(project, machines["hall"], Path(out))


if __name__ == "__main__":
    main(*sys.argv[1:])
