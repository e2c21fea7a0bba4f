"""The expensive tests of ``../test_kiosk_site.py``."""

import json

from tests.e2e.debian13.test_kiosk_site import SITE
from tests.e2e.debian13.test_kiosk_site import machine as machine
from tests.e2e.debian13.test_kiosk_site import pytestmark as pytestmark
from tests.support.folders import write_tree
from tests.support.readme import run
from tests.support.releases import Release

LOGS = "/home/kiosk/.local/state/preflight"
PROFILE = "/home/kiosk/.config/chromium/Default"
# It never changes, and never renews its copy.
WORKER = b"""
const fill = async (cache) => (await cache.match("/")) ?? cache.add("/");
oninstall = (event) => event.waitUntil(caches.open("pages").then(fill));
onfetch = (event) => event.respondWith(caches.match(event.request).then((copy) => copy ?? fetch(event.request)));
"""  # noqa: E501
# Each store keeps the name of the first build that has found it empty. The page reports them by
# asking for a missing file, which the server logs. As localhost, that server is another site.
PAGE = """<body>NAME<script type="module">
localStorage.first ??= "NAME";
document.cookie ||= "NAME; max-age=9999";
if (!(await indexedDB.databases()).length) await new Promise((done) => indexedDB.open("NAME").onsuccess = done);
await caches.open("NAME");
const source = navigator.serviceWorker.controller ? "worker" : "server";
await navigator.serviceWorker.register("/sw.js");
await navigator.serviceWorker.ready;
const stores = [localStorage.first, (await indexedDB.databases())[0].name, (await caches.keys())[0], document.cookie];
setInterval(fetch, 500, `/${location.hostname}-NAME-from-${source}-${stores.join("-")}.report`);
</script>"""  # noqa: E501


def write_playbook(folder, **inputs):
    tasks = [{"uses": "preflight/linux-kiosk", "with": {"site_folder": "dist", **inputs}}]
    (folder / "site.yml").write_text(json.dumps({"become": True, "tasks": tasks}))


def build(folder, name):
    page = PAGE.replace("NAME", name).encode()
    write_tree(folder / "dist", {"index.html": page, "sw.js": WORKER})


def wait_for_reports(machine, *reports):
    """Wait for pages that are open once the extension has started."""
    latest = f"grep -E 'starting /|being watched' {LOGS}/browser.log | tail -n 1"
    machine.wait_for(f"{latest} | grep watched")
    machine.run(f": >{LOGS}/kiosk-site.log")
    for report in reports:
        machine.wait_for(f"grep -F /{report} {LOGS}/kiosk-site.log")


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


def test_only_a_changed_site_loses_its_offline_copy(tmp_path, machine):
    write_playbook(tmp_path, args=["http://localhost:28417/"])
    build(tmp_path, "a")
    run(tmp_path, "preflight apply site.yml")
    wait_for_reports(machine, "127.0.0.1-a-", "localhost-a-")
    machine.wait_for(f"grep -r {SITE} '{PROFILE}/Local Storage'")  # Chromium saves with a delay
    build(tmp_path, "b")
    run(tmp_path, "preflight apply site.yml")
    wait_for_reports(machine, "127.0.0.1-b-from-server-a-a-b", "localhost-a-from-worker-a-a-a")
    machine.run(f"preflight-app stop browser; : >{LOGS}/browser.log; preflight-app start browser")
    wait_for_reports(machine, "127.0.0.1-b-from-worker-a-a-b")
