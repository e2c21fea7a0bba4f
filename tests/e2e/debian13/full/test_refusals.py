"""The expensive tests of ``../test_refusals.py``."""

import re

from tests.e2e.debian13.full.test_kiosk_folders import wait_for_colour
from tests.e2e.debian13.test_refusals import apply
from tests.e2e.debian13.test_refusals import machine as machine
from tests.e2e.debian13.test_refusals import pytestmark as pytestmark
from tests.e2e.debian13.test_refusals import site as site


def test_dns_server_is_set_where_the_refusal_says(site, machine):
    machine.run("""
        mkdir /run/systemd/resolve; echo old >/run/systemd/resolve/stub-resolv.conf
        ln -sf ../run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
    """)
    edit = {"file": {"dest": "/etc/resolv.conf", "content": "nameserver 127.0.0.2\n"}}
    advice = re.search(r"write (\S+) under (\S+) in (\S+)", apply(site, edit, code=1))
    key, section, path = advice.groups()
    setting = f"{section}\n{key}127.0.0.2"
    apply(site, {"file": {"dest": path, "content": setting}})
    # The lab has no systemd-resolved, but systemd-analyze finds the files that it would read.
    assert "[Resolve]\nDNS=127.0.0.2" in machine.run(
        "systemd-analyze cat-config systemd/resolved.conf"
    )
    assert machine.run("cat /etc/resolv.conf") == "old"


def test_plain_password_is_not_stored_as_a_hash(site, machine):
    before = machine.run("useradd guide; cat /etc/passwd /etc/shadow")
    for name in ("guide", "new"):
        output = apply(site, {"user": {"name": name, "password_hash": "open sesame"}}, code=1)
        assert "--ignore-warning login_impossible" in output
    assert machine.run("cat /etc/passwd /etc/shadow") == before
    apply(site, {"user": {"name": "guide", "password_hash": "*"}})
    assert machine.run("getent shadow guide").startswith("guide:*:")


def test_reboot_handler_needs_a_condition(site, machine):
    first = {"id": "first", "file": {"dest": "/srv/page", "content": "new"}}
    output = apply(site, first, {"reboot": {}, "on_change": ["first"]}, code=2)
    assert "--ignore-warning on_change_without_restart" in output
    machine.run("test ! -e /srv/page")
    # The lab shares this computer's kernel, so the correct handler must have nothing to do.
    unchanged = {"id": "unchanged", "directory": {"path": "/srv"}}
    apply(site, first, unchanged, {"reboot": {"condition": "always"}, "on_change": ["unchanged"]})
    assert machine.run("cat /srv/page") == "new"


def test_page_file_with_a_module_script_does_not_become_a_kiosk(site, machine):
    machine.stand_in_for_systemd()
    page = machine.root / "srv/index.html"
    kiosk = {"uses": "preflight/linux-kiosk", "with": {"url": "file:///srv/index.html"}}
    page.write_text('<script type="module" src="app.js"></script>')
    assert "--ignore-warning kiosk_page_needs_server" in apply(site, kiosk, code=1)
    machine.run("test ! -e /etc/preflight/kiosk && ! id kiosk")
    page.write_text('<script type="module">document.write("Welcome")</script>')
    assert "kiosk_page_needs_server" not in apply(site, kiosk)
    machine.run("grep -r /srv/index.html /etc/preflight")


def test_advice_of_each_refusal_leads_to_a_kiosk_that_shows_the_page(site, machine):
    def kiosk(**inputs):
        return {"uses": "preflight/linux-kiosk", "with": inputs}

    machine.stand_in_for_systemd()
    page = '<body><script type="module" src="app.js"></script>'
    (machine.root / "srv/index.html").write_text(page)
    site.write("site/index.html", page)
    site.write("site/app.js", 'document.body.style.background = "#00f"')
    for name, url in (
        ("kiosk_url_is_file", "site/index.html"),
        ("kiosk_page_needs_server", "file:///srv/index.html"),
    ):
        refusal = apply(site, kiosk(url=url), code=1)
        assert name in refusal
        assert "replace url with site_folder" in refusal
    screen = {"uses": "preflight/linux-screen", "with": {"rotate": 90}}
    refusal = apply(site, kiosk(site_folder="site"), screen, code=1)
    assert "leave this task out, and set rotate or hide_pointer of linux-kiosk" in refusal

    apply(site, kiosk(site_folder="site", rotate=90))
    wait_for_colour(machine, "#00f", "710,1270")  # only an upright screen has this pixel

    edit = 'document.body.style.background = "#0f0"'
    script = machine.root / "var/lib/preflight-kiosk/site/app.js"
    script.write_text(edit)
    site.write("site/news.html", "News")
    refusal = apply(site, kiosk(site_folder="site", rotate=90), code=1)
    assert "copy into the source those that should stay" in refusal
    site.write("site/app.js", edit)
    apply(site, kiosk(site_folder="site", rotate=90))
    assert (script.read_text(), script.with_name("news.html").read_text()) == (edit, "News")
    wait_for_colour(machine, "#0f0")


def test_second_browser_does_not_replace_the_first(site, machine):
    def browser(page):
        inputs = {"username": "admin", "url": f"http://127.0.0.1/{page}"}
        return {"uses": "preflight/linux-browser", "with": inputs}

    output = apply(site, browser("left"), browser("right"), code=1)
    assert "--ignore-warning browser_replaced" in output
    machine.run("test ! -e /etc/preflight/apps")
    apply(site, browser("left"), browser("right") | {"when": "target.name == 'other'"})
    machine.run("grep -r 127.0.0.1/left /etc/preflight")
