"""Records of real runs of the README's playbook, on two machines of the Debian 13 lab.

They are those of release 0.12.0, so they also prove that its records open. To record others, run
``python -m tests.support.kiosk_records FOLDER`` as root, with that ``preflight`` first in PATH.
"""

import lzma
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import yaml
from PIL import Image

from tests.support.debian13 import Debian13, write_inventory
from tests.support.pages import blocks

FOLDER = Path(__file__).parents[1] / "tui/kiosk_records"
_LOGIN = "http://staff:hunter2@127.0.0.1:28417/"


def record_lines(name: str) -> list[bytes]:
    return lzma.decompress((FOLDER / f"{name}.ndjson.xz").read_bytes()).splitlines()


def _record_all(project, hall, out):
    playbook = yaml.safe_load(blocks("README.md", "yaml")[1])

    def record(name, command, **inputs):
        playbook["tasks"][0]["with"] = inputs
        (project / "site.yml").write_text(yaml.safe_dump(playbook))
        subprocess.run(["preflight", command, "site.yml", "-q", "--run-id", name], cwd=project)
        text = (project / ".preflight/runs" / name / "events.ndjson").read_text()
        text = text.replace(str(project), "/museum").replace(str(Path.home()), "/home/admin")
        text = re.sub(r'"/[^"]*/(core/preflight|\.venv)/', r'"/opt/\1/', text)
        (out / f"{name}.ndjson.xz").write_bytes(lzma.compress(text.encode()))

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


if __name__ == "__main__":
    with (
        tempfile.TemporaryDirectory() as temporary,
        Debian13(Path(temporary, "a")) as lobby,
        Debian13(Path(temporary, "b")) as hall,
    ):
        lobby.stand_in_for_systemd()
        hall.stand_in_for_systemd()
        write_inventory(Path(temporary), lobby=lobby, hall=hall)
        _record_all(Path(temporary), hall, Path(sys.argv[1]))
