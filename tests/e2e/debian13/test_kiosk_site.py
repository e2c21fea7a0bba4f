"""What was applied as site_folder is what shows: with the real Apache and Chromium."""

import gzip
import json
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory
from tests.support.folders import write_tree
from tests.support.readme import run

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]

ACTION = Path(__file__).parents[3] / "core/preflight/builtin_actions/linux-kiosk"
SITE = "http://127.0.0.1:28417"
BROTLI = b"\x0b\x01\x80abc\x03"


@pytest.fixture
def machine(tmp_path):
    with Debian13(tmp_path / "first") as machine:
        machine.stand_in_for_systemd()
        write_inventory(tmp_path, first=machine)
        yield machine


def test_server_knows_unity_and_any_letter_case(tmp_path, machine):
    pages = ["index.html", "de/Index.html", "about.html", "rooms/Ü [1].PNG", "a.js", "A.js"]
    packed = ["Build/g.wasm.gz", "x/Build/g.data.gz", "Build/g.json.gz", "lib/g.js.gz"]
    files = {name: name.encode() for name in pages} | dict.fromkeys(packed, gzip.compress(b"abc"))
    write_tree(machine.root / "var/lib/preflight-kiosk/site", files | {"Build/g.js.br": BROTLI})
    shutil.copytree(ACTION, machine.root / "etc/preflight/kiosk")
    machine.start(
        "XDG_RUNTIME_DIR=/tmp apache2 -DFOREGROUND -f /etc/preflight/kiosk/server.conf 2>>/tmp/log",
        "admin",
    )
    machine.wait_for(f"curl {SITE} || test -s /tmp/log")

    def get(path, flags="-H 'Accept: text/html'"):
        return machine.run(f"curl -sS {flags} '{SITE}{path}'")

    def headers(path):
        return get(path, "-o /dev/null -w '%{content_type} %header{content-encoding}'")

    assert headers("/Build/g.wasm.gz") == headers("/build/G.wasm.gz") == "application/wasm gzip"
    assert headers("/Build/g.js.br") == "text/javascript br"
    assert (
        get("/x/Build/g.data.gz", "--compressed") == get("/Build/g.js.br", "--compressed") == "abc"
    )
    assert headers("/Build/g.json.gz") == headers("/lib/g.js.gz") == "application/gzip"

    assert get("/ROOMS/%C3%BC%20%5B1%5D.png") == "rooms/Ü [1].PNG"
    assert get("/About") == get("/ABOUT.HTML") == "about.html"
    assert get("/DE", "-L -w ' %{url_effective}'") == f"de/Index.html {SITE}/DE/"
    assert (get("/a.js"), get("/A.js")) == ("a.js", "A.js")
    for route in (
        "/Rooms/3",
        "/Rooms",
        "/build/",
        "/abuot",
        "/*",
        "/a%0Ab",
        "/About/3",
        "/menu.pdf",
    ):
        assert get(route) == "index.html", route
    assert get("/about.js", "-o /dev/null -w '%{http_code}'") == "404"
    machine.wait_for("grep about.js /tmp/log")
    assert machine.run("sed -n 's/.*index.html is shown: //p' /tmp/log") == "/menu.pdf"


@pytest.mark.full_except(ignored="dist/")
@pytest.mark.parametrize("ignored", ["dist/", "*.html"])
def test_stale_site_is_held_back_but_old_pages_go(tmp_path, machine, ignored):
    site = "/var/lib/preflight-kiosk/site"
    sync = {"src": "dist", "build": True}
    tasks = [
        {"sync": sync | {"dest": dest, "app": app}, "ignore_warnings": ["app_unknown"]}
        for dest, app in ((site, "browser"), ("/srv/app", "own"))
    ]
    project = json.loads((tmp_path / "preflight.yml").read_text())
    ours, theirs = tmp_path / "ours", tmp_path / "theirs"
    for folder, pages in ((ours, ["index"]), (theirs, ["index", "news"])):
        write_tree(folder, {f"dist/{page}.html": b"page" for page in pages})
        (folder / ".gitignore").write_text(ignored)
        (folder / "preflight.yml").write_text(json.dumps(project))
        (folder / "site.yml").write_text(json.dumps({"become": True, "tasks": tasks}))
        subprocess.run(["git", "init", "-q"], cwd=folder, check=True)
        run(folder, "preflight apply site.yml")
    assert "older_version" in run(ours, "preflight apply site.yml", 1)
    assert machine.run(f"ls {site}").split() == ["index.html", "news.html"]
    assert machine.run("ls /srv/app") == "index.html"
    (ours / "dist/index.html").write_text("built again")
    assert "others_files_deleted" not in run(ours, "preflight apply site.yml")
    assert machine.run(f"cat {site}/*") == "built again"
