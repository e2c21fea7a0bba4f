"""Chromium's policy and labwc's rc.xml, which keep visitors in the kiosk.

Both programs ignore a misspelt setting. Before you change an expectation here, run
``e2e/vm/test_kiosk_visitors.py``, which tries the ways out on a booted machine.
"""

import json
from importlib.resources import files
from xml.etree import ElementTree

import pytest
import yaml

from preflight.templating.scope import Scope
from preflight.templating.template import render_text

ACTION = files("preflight") / "builtin_actions/linux-kiosk"
INPUTS = yaml.safe_load((ACTION / "action.yml").read_text("utf-8"))["inputs"]
URL = "http://127.0.0.1:8080/start"
PAGES = [{"url": URL}, {"site_folder": "site"}]
PAGE_PARTS = ["about:blank", "about:srcdoc", "blob:*", "data:*", "chrome-extension://*"]
WINDOW_RULES = [
    ({"identifier": "*"}, ["SetDecorations", "Maximize"]),
    ({"type": "dialog"}, ["ToggleMaximize"]),
]


def render(name, inputs):
    defaults = {key: declared.get("default") for key, declared in INPUTS.items()}
    return render_text((ACTION / f"{name}.j2").read_text("utf-8"), Scope(vars=defaults | inputs))


def find_in_rc(path, inputs):
    return ElementTree.fromstring(render("rc.xml", inputs)).findall(path)


def rules(path, inputs):
    """Return the attributes and the actions of each binding or rule."""
    return [(rule.attrib, [each.get("name") for each in rule]) for rule in find_in_rc(path, inputs)]


@pytest.mark.parametrize("page", PAGES, ids=["url", "site"])
def test_policy_closes_the_ways_out_of_the_browser(page):
    assert json.loads(render("policy.json", page)) == {
        "URLBlocklist": ["*"],
        "URLAllowlist": [*PAGE_PARTS, "http://*", "https://*"],
        "AllowDinosaurEasterEgg": False,
        "AllowFileSelectionDialogs": False,
        "AutofillAddressEnabled": False,
        "AutofillCreditCardEnabled": False,
        "BrowserAddPersonEnabled": False,
        "BrowserGuestModeEnabled": False,
        "BrowserSignin": 0,  # disabled
        "DeveloperToolsAvailability": 2,  # nowhere
        "DownloadRestrictions": 3,  # all are blocked
        "EditBookmarksEnabled": False,
        "EnableMediaRouter": False,
        "IncognitoModeAvailability": 1,  # disabled
        "PasswordManagerBlocklist": ["*"],
        "PasswordManagerEnabled": False,
        "PrintingEnabled": False,
        "TranslateEnabled": False,
    }


@pytest.mark.parametrize(
    ("url", "entry"), [(URL, "127.0.0.1:8080"), ("/srv/site/index.html", "file:///srv/site/")]
)
def test_allowed_urls_leave_only_those_sites_and_the_start_page(url, entry):
    policy = json.loads(render("policy.json", {"url": url, "allowed_urls": ["*.example.org"]}))
    assert policy["URLAllowlist"] == [*PAGE_PARTS, entry, "example.org"]


@pytest.mark.parametrize("page", PAGES, ids=["url", "site"])
def test_keys_that_open_a_dialog_never_reach_the_browser(page):
    keys = ["F7", "F12", "C-S-c", "C-S-i", "C-S-j"]
    assert rules("keyboard/*", page) == [({"key": key}, ["Focus"]) for key in keys]


@pytest.mark.parametrize("inputs", [{"media_folder": "films"}, {}], ids=["films", "own app"])
def test_harmless_bindings_keep_labwc_from_loading_its_shortcuts_and_menus(inputs):
    assert rules("keyboard/*", inputs) == [({"key": "F24"}, ["Focus"])]
    assert [each.attrib for each in find_in_rc("mouse/*", inputs)] == [{"name": "Client"}]
    assert rules("mouse/*/*", inputs) == [({"button": "Left", "action": "Press"}, ["Focus"])]


@pytest.mark.parametrize("inputs", [{"url": URL}, {"keyboard": True}], ids=["url", "own app"])
def test_windows_fill_the_screen_without_a_title_bar(inputs):
    assert rules("windowRules/*", inputs) == WINDOW_RULES
    assert find_in_rc(".//action[@decorations='none']", inputs)


@pytest.mark.parametrize("page", PAGES, ids=["url", "site"])
def test_with_a_keyboard_any_window_with_an_address_bar_is_closed(page):
    close = ({"identifier": "chromium"}, ["Iconify", "Close"])
    assert rules("windowRules/*", page | {"keyboard": True}) == [close, *WINDOW_RULES]


@pytest.mark.parametrize(
    ("rotate", "matrices"),
    [(0, []), (90, ["0 1 0 -1 0 1"]), (180, ["-1 0 1 0 -1 1"]), (270, ["0 -1 1 1 0 0"])],
)
def test_touch_turns_with_the_picture(rotate, matrices):
    found = find_in_rc("libinput/device[@category='touch']/calibrationMatrix", {"rotate": rotate})
    assert [each.text for each in found] == matrices


@pytest.mark.parametrize(
    ("entry", "noted"),
    [
        ("https://a.test:8/zq?zq", "https://a.test:8/..."),
        ("a.test/", "a.test"),
        ("https://zq:zq@a.test", "(hidden)"),
        ("zq:1/zq@a.test", "(hidden)"),
        ("secret:site", "(hidden)"),
        ("{{ secret('site') | lower }}.test", "(hidden)"),
    ],
)
def test_note_of_the_inputs_has_no_login_secret_or_path(entry, noted):
    inputs = {"url": URL, "site_folder": "secret:site", "media_folder": "/home/bo/films/"}
    scope = Scope(vars=inputs | {"allowed_urls": [entry]}, secret=lambda _name: "ZQ")
    assert json.loads(render_text((ACTION / "inputs.json.j2").read_text("utf-8"), scope)) == {
        "allowed_urls": [noted],
        "site_folder": ["(hidden)"],
        "media_folder": [".../films"],
    }
