"""The expensive tests of ``../test_kiosk_site.py``."""

from tests.e2e.debian13.test_kiosk_site import (
    LOGS,
    PROFILE,
    SITE,
    build,
    wait_for_reports,
    write_playbook,
)
from tests.e2e.debian13.test_kiosk_site import machine as machine
from tests.e2e.debian13.test_kiosk_site import pytestmark as pytestmark
from tests.support.folders import write_tree
from tests.support.readme import run
from tests.support.releases import Release


def test_edited_page_loads_once_unless_it_has_a_cache(tmp_path, machine):
    write_playbook(tmp_path)
    page = """<body>NAME<script type="module">
    const loads = localStorage.NAME = Number(localStorage.NAME ?? 0) + 1;
    const report = `/NAME-${loads}-loads-${(await caches.keys()).length}-caches.report`;
    setInterval(async () => {
      if ((await fetch("/store.txt")).ok) await caches.open("NAME");
      fetch(report);
    }, 500);
    </script>"""

    def apply(name):
        write_tree(tmp_path / "dist", {"index.html": page.replace("NAME", name).encode()})
        run(tmp_path, "preflight apply site.yml")

    apply("a")
    wait_for_reports(machine, "a-")
    apply("b")
    wait_for_reports(machine, "b-1-loads")
    machine.run("install -m 644 /dev/null /var/lib/preflight-kiosk/site/store.txt")
    machine.wait_for(f"grep -r {SITE} '{PROFILE}/Service Worker/CacheStorage'")
    apply("c")
    wait_for_reports(machine, "c-")
    assert "-0-caches" in machine.run(f"grep -F /c- {LOGS}/kiosk-site.log | tail -n 1")


def test_upgrade_keeps_the_offline_copy_of_an_unchanged_site(tmp_path, tmp_path_factory, machine):
    old = Release("0.13.0", tmp_path_factory.mktemp("release"))
    write_playbook(tmp_path)
    build(tmp_path, "a")
    assert old.preflight(tmp_path, "apply", "site.yml").code == 0
    wait_for_reports(machine, "127.0.0.1-a-")
    machine.wait_for(f"grep -r {SITE} '{PROFILE}/Local Storage'")
    run(tmp_path, "preflight apply site.yml")
    wait_for_reports(machine, "127.0.0.1-a-from-worker")


def test_upgrade_cures_a_stuck_kiosk(tmp_path, tmp_path_factory, machine):
    old = Release("0.12.0", tmp_path_factory.mktemp("release"))
    write_playbook(tmp_path, keyboard=True)
    for name, report in (("a", "127.0.0.1-a-"), ("b", "127.0.0.1-a-from-worker")):
        build(tmp_path, name)
        assert old.preflight(tmp_path, "apply", "site.yml").code == 0
        wait_for_reports(machine, report)
        machine.wait_for(f"grep 127.0.0.1 {PROFILE}/Cookies")  # they are saved every 30 seconds
    run(tmp_path, "preflight apply site.yml")
    wait_for_reports(machine, "127.0.0.1-b-from-server-a-a-b-a")
    checked = machine.run("preflight-app health").splitlines()
    assert [line.split()[0] for line in checked] == ["browser", "kiosk-site"]
