"""The browser's recipes on a desktop. ``debian13/test_browser_recipes.py`` has the kiosk's."""

import json
import ssl
import subprocess

import yaml

from tests.e2e.apps import test_page_keeper as keeper
from tests.support.kiosk_site import Site
from tests.support.pages import blocks
from tests.support.stub_programs import write_program

pytestmark = keeper.REAL_BROWSER
kiosk, site = keeper.kiosk, keeper.site

CAMERA = ["--use-fake-device-for-media-stream", "--deny-permission-prompts"]  # as in linux-kiosk
FLAGS = " ".join([*keeper.ARGS, *CAMERA, "--window-position=0,0"])
BROWSER = f'DISPLAY=:88 TMPDIR=$HOME exec chromium {FLAGS} $(echo "$@" | sed s/=wayland/=x11/)'
CERTIFICATES = """new='openssl req -x509 -newkey rsa:2048 -nodes'
$new -subj /CN=Company -keyout ca.key -out ca.pem
$new -subj /CN=cms.test -keyout site.key -out site.pem -CA ca.pem -CAkey ca.key \
  -addext subjectAltName=DNS:cms.test -addext basicConstraints=CA:FALSE"""


def recipe(guide, word, url):
    (text,) = (text for text in blocks(f"docs/guides/{guide}.md", "yaml") if word in text)
    return yaml.safe_load(text.replace("https://example.org", url))


def follow_recipe(kiosk, playbook):
    write_program(kiosk.folder / "srv/chromium", BROWSER)
    inputs = {"username": "kiosk", "package": "", "browser": "/srv/chromium"}
    playbook["tasks"][-1]["with"] |= inputs
    kiosk.create({"play.yml": json.dumps(playbook)})
    kiosk.preflight("apply", 0)
    kiosk.sign_in()


def test_company_ca_camera_and_4k_screen(kiosk, tmp_path):
    subprocess.run(["sh", "-ec", CERTIFICATES], cwd=tmp_path, check=True, capture_output=True)
    site = Site()
    site.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    site.tls.load_cert_chain(tmp_path / "site.pem", tmp_path / "site.key")
    with site:
        url, authority = f"https://cms.test:{site.port}", (tmp_path / "ca.pem").read_text()
        words = ("company_ca", "VideoCapture", "scale-factor")
        tasks = [recipe("browser-recipes", word, url)["tasks"][0] for word in words]
        tasks[-1]["uses"] = "preflight/linux-browser"
        follow_recipe(kiosk, {"vars": {"company_ca": authority}, "tasks": tasks})
        assert site.evaluate("devicePixelRatio") == 2
        assert site.evaluate("(await navigator.mediaDevices.getUserMedia({video: true})).active")
        (kiosk.etc / "chromium/policies/managed/site-ca.json").unlink()
        kiosk.control("restart", "browser")
        kiosk.wait_for_report("failed")


def test_emergency_notice_and_back(kiosk, site):
    follow_recipe(kiosk, recipe("desktop", "notice.html", site.url))
    site.wait_for_page()
    health = [{"shell": {"cmd": "preflight-app", "args": ["health", "browser"]}}]
    health.append({"screen": {"min_content": "5%"}})
    playbook = json.loads((kiosk.folder / "play.yml").read_text()) | {"health": health}
    kiosk.create({"play.yml": json.dumps(playbook)})
    flags = ["-e", "screenshot_display=:88", "--waves", "rest", "--soak", "0"]
    kiosk.preflight("apply", 0, "-e", "notice=on", *flags)
    assert "notice.html" in kiosk.run("xwininfo", "-display", ":88", "-root", "-tree").stdout
    kiosk.preflight("apply", 0, *flags)
    site.wait_for_page()
