"""With ``forget_visitors``, nothing of a visit stays, even during an outage."""

from tests.e2e.apps import test_page_keeper as keeper

pytestmark = [*keeper.REAL_BROWSER, keeper.needs_xdotool]
kiosk, site = keeper.kiosk, keeper.site

FIELD = "document.body.innerHTML = '<textarea id=field cols=80 rows=35></textarea>'"
ACCOUNT = "await (await fetch('/account')).text()"


def test_visit_is_forgotten_while_the_server_is_away(kiosk, site):
    policy = "etc/chromium/policies/managed/preflight-kiosk.json"
    kiosk.create(
        {policy: "{}", "etc/preflight/kiosk/settings": "keyboard=false forget_visitors=true"}
    )
    site.caching, site.routes["/account"] = "max-age=600", (200, "first")
    kiosk.show(f"http://cms.test:{site.port}/", idle_minutes=1)
    kiosk.wait_for_report("shown")
    assert site.evaluate(f"({FIELD}, document.cookie = 'a=b', {ACCOUNT})") == "first"
    site.status = 502
    kiosk.touch()
    kiosk.xdotool("key", "--delay", "100", "x", "ctrl+a", "ctrl+c", "End", "ctrl+v", "z")
    keeper.wait_until(lambda: site.evaluate("field.value") == "xxz")
    kiosk.wait_for_report("failed its server is away")

    site.status, site.routes["/account"] = 200, (200, "nobody")
    kiosk.wait_for_report("shown")
    assert site.evaluate(f"({FIELD}, document.cookie + {ACCOUNT})") == "nobody"
    kiosk.touch()
    kiosk.xdotool("click", "2", "key", "--delay", "100", "ctrl+v", "z")
    keeper.wait_until(lambda: "z" in site.evaluate("field.value"))
    assert site.evaluate("field.value") == "z"
