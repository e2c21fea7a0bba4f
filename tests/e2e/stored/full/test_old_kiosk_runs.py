"""A kiosk's bundle, record and hold from a real release work with today's code and action.

All targets are the same machine. So that b and c have something to change, the bundle takes the
machine back to the first page after the halt.
"""

import json

import pytest

from tests.support.releases import Release
from tests.support.site import Site, sh
from tests.support.xvfb_kiosk import NEEDS_XVFB_KIOSK, xvfb_kiosk

pytestmark = [*NEEDS_XVFB_KIOSK, pytest.mark.timeout(300)]

PAGE = "/var/lib/preflight-kiosk/site/index.html"
APPLY = "apply --concurrency 1 --skip-tags packages"
INPUTS = {
    "site_folder": "site",
    "allowed_urls": ["museum.test"],
    "screen_hours": "Mon-Sun 00:01-23:59",
    "args": ["--ozone-platform=x11", "--disable-gpu"],
}


@pytest.mark.parametrize(
    "version", ["0.13.0", "0.14.0", "0.15.0", "0.16.0", "0.17.0", "0.18.0", "0.19.0"]
)
def test_bundle_record_and_hold(tmp_path, tmp_path_factory, version):
    old = Release(version, tmp_path_factory.mktemp("release")).shell_command
    site = Site(tmp_path)
    site.targets("a", "b", "c", "offline")
    config = json.loads(site.read("preflight.yml")) | {"warnings": {"rollout_stopped": "error"}}
    site.write("preflight.yml", json.dumps(config))
    kiosk = {"name": "Kiosk", "uses": "preflight/linux-kiosk", "with": INPUTS}
    site.playbook(kiosk, targets="all", health=[sh(f"! grep -qs bad {PAGE}")])

    with xvfb_kiosk(tmp_path) as run:
        site.write("site/index.html", "first")
        run(f"{old} stage site.yml -t offline")
        (bundle,) = tmp_path.rglob("*.zip")
        apply_bundle = f"preflight {APPLY} --bundle {bundle} -t offline"
        run(apply_bundle)
        assert run(f"cat {PAGE}") == "first"

        site.write("site/index.html", "bad")
        run(f"! {old} {APPLY} site.yml -t a,b,c --waves 1 --soak 0 --run-id halted")
        replayed = run("! preflight replay halted")
        assert "a is unhealthy" in replayed
        assert "index.html" in replayed

        run(apply_bundle)
        refusal = " ".join(run(f"! preflight {APPLY} site.yml -t b,c 2>&1").split())
        assert "a halt is open at a" in refusal
        assert run(f"cat {PAGE}") == "first"

        site.write("site/index.html", "good")
        run(f"preflight {APPLY} site.yml -t b,c -t '!a' --waves 1 --soak 0")
        assert run(f"cat {PAGE}") == "good"
