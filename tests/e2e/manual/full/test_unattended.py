"""The expensive tests of ``../test_unattended.py``."""

from tests.e2e.manual.test_unattended import needs_root, turns
from tests.e2e.manual.test_unattended import pytestmark as pytestmark
from tests.support.shared_folder import SERVICE
from tests.support.site import Site
from tests.support.waiting import wait_until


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
