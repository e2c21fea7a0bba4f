"""A real earlier release halts a kiosk's change, and today's code takes over."""

import json

import pytest

from tests.support.command import RunningCommand
from tests.support.debian13 import TIMEOUT_S, Debian13, write_inventory
from tests.support.releases import Release
from tests.support.site import Site, sh

pytestmark = [
    pytest.mark.xdist_group("debian13"),
    pytest.mark.timeout(6 * TIMEOUT_S),
]

WAVES = ("--waves", "1,rest", "--soak", "0")
SHOWS = "grep -rqs {}-exhibit /etc/preflight /var/lib/preflight-kiosk/site"


@pytest.mark.parametrize("ending", ["fix", "revert"])
@pytest.mark.parametrize(
    ("version", "content"),
    [
        ("0.11.0", "url"),
        ("0.12.0", "url"),
        ("0.12.0", "site_folder"),
        ("0.13.0", "url"),
        ("0.13.0", "site_folder"),
        ("0.14.0", "url"),
        ("0.14.0", "site_folder"),
        ("0.15.0", "url"),
        ("0.15.0", "site_folder"),
        ("0.16.0", "url"),
        ("0.16.0", "site_folder"),
    ],
)
def test_upgrade_releases_no_held_page(tmp_path, tmp_path_factory, version, content, ending):
    site, earlier = Site(tmp_path / "museum"), Release(version, tmp_path_factory.mktemp("release"))

    def write(page):
        site.write("dist/index.html", f"{page}-exhibit")
        value = f"http://127.0.0.1/{page}-exhibit" if content == "url" else "dist"
        kiosk = {"name": "Kiosk", "uses": "preflight/linux-kiosk", "with": {content: value}}
        site.playbook(kiosk, become=True, targets="all", health=[sh("! " + SHOWS.format("bad"))])

    def apply(*flags, code=0):
        with RunningCommand(site.folder, ["apply", "site.yml", *flags]) as command:
            command.finish(within_s=2 * TIMEOUT_S)
            outcome = command.end()
        assert outcome.code == code, outcome.out + outcome.err
        return " ".join((outcome.out + outcome.err).split())

    def showing(page):
        return [not machine.try_run(SHOWS.format(page)).returncode for machine in (a, b)]

    with Debian13(tmp_path / "a") as a, Debian13(tmp_path / "b") as b:
        for machine in (a, b):
            machine.stand_in_for_systemd()
        write_inventory(site.folder, a=a, b=b)
        config = json.loads(site.read("preflight.yml")) | {"warnings": {"rollout_stopped": "error"}}
        site.write("preflight.yml", json.dumps(config))
        for page, flags, code in (("first", (), 0), ("bad", WAVES, 1)):
            write(page)
            outcome = earlier.preflight(site.folder, "apply", "site.yml", *flags)
            assert outcome.code == code, outcome.out + outcome.err

        assert '"edited"' not in site.run("status", "--output", "json")
        refusal = apply(code=1)
        assert "a halt is open at a" in refusal
        assert "edited" not in refusal
        assert refusal.count("is pending") <= 1
        assert showing("bad") == [True, False]

        write("good" if ending == "fix" else "first")
        apply(*WAVES)
        if ending == "revert":
            write("good")
            apply()
        assert showing("good") == [True, True]
