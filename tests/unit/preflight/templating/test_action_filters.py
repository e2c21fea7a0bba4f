"""The filters that only the built-in actions use."""

import random

import pytest

from preflight.templating.derived import DerivedSecrets
from preflight.templating.template import Scope, render


def address(text):
    return render("{{ text | _address }}", Scope(vars={"text": text}))


@pytest.mark.parametrize(
    ("text", "url", "host", "port"),
    [
        ("", "", "", 0),
        ("a.test", "http://a.test", "a.test", 80),
        ("http:a.test", "http://a.test", "a.test", 80),
        ("http:10.0.0.1/a", "http://10.0.0.1/a", "10.0.0.1", 80),
        (" HTTPS:/A.test/é %41\n", "https://A.test/é %41", "A.test", 443),
        ("pc1:8080?a@b", "http://pc1:8080?a@b", "pc1", 8080),
        ("[::1]:81/", "http://[::1]:81/", "[::1]", 81),
        ("http://a:65536", "http://a:65536", "", 0),
        ("http://[a", "http://[a", "", 0),
        ("/srv/a b.html", "file:///srv/a b.html", "", 0),
        ("file:/srv/a", "file:///srv/a", "", 0),
        ("about:blank", "about:blank", "", 0),
    ],
)
def test_address_is_completed(text, url, host, port):
    parts = address(text)
    assert (parts["url"], parts["host"], parts["port"]) == (url, host, port)
    assert (parts["without_login"], parts["login"]) == (url, "")


def test_login_stays_as_written():
    parts = address("https://me:p@s%73:é@a.test:8/b@c")
    assert (parts["login"], parts["without_login"]) == ("me:p@s%73:é", "https://a.test:8/b@c")


def test_any_text_is_an_address_that_stays_the_same_when_completed_again():
    rng = random.Random(0)
    pieces = ["http:", "file:", "a", "80", "²", *":/\\@[]?#.% \n"]
    for _ in range(1000):
        parts = address("".join(rng.choices(pieces, k=rng.randrange(9))))
        assert address(parts["url"]) == parts


@pytest.mark.parametrize(
    ("secret", "expression", "is_cut"),
    [
        ("https://me:pass@a.test/token", "secret('s')", True),
        ("https://me:pass@a.test", "secret('s') ~ '/token'", True),
        ("pass", "'https://me:' ~ secret('s') ~ '@a.test/token'", False),
    ],
)
def test_pieces_of_a_secret_are_masked(secret, expression, is_cut):
    hidden = set()
    secrets = DerivedSecrets(lambda _: secret, hidden.add)
    scope = Scope(secret=secrets.find, on_derived=secrets.mask_derived)
    url = render("{{ (" + expression + ") | _address }}", scope)["url"]
    assert hidden - {url} == ({"me:pass", "a.test", "https://a.test/token"} if is_cut else set())


@pytest.mark.parametrize(
    ("hours", "problem"),
    [
        (None, "write a list"),
        ({"open": ["09:00-17:00"]}, "write a list"),
        (["09:00-17:00", "mon 9-17"], "'mon 9-17' is not a period"),
        ([540], "'540' is not a period"),
    ],
)
def test_bad_hours_are_explained(hours, problem):
    assert problem in render("{{ (hours | _hours).problem }}", Scope(vars={"hours": hours}))


def test_logins_leave_the_pages_only_if_the_extension_can_supply_them():
    def pages(args):
        scope = Scope(vars={"others": ["http://me:pw@b.test/"], "args": args})
        return render("{{ 'a.test' | _kiosk_pages(others, args) }}", scope)

    login = ["http://me:pw@b.test/"]
    assert pages([]) == {"url": "a.test", "next_urls": ["http://b.test/"], "logins": login}
    assert pages(["--incognito"]) == {"url": "a.test", "next_urls": login, "logins": []}
