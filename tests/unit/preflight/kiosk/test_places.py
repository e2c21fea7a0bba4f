"""Where the folders of ``media_folder`` are on the machine. Machines store these names."""

import pytest

from preflight.kiosk.places import media_places


@pytest.mark.parametrize(
    ("written", "places"),
    [
        ("", {}),
        (None, {}),
        ([], {}),
        ("a, b", {"": "a, b"}),
        (2027, {"": "2027"}),
        (["films"], {"": "films"}),
        (["/mnt/city/", r"C:\Süd"], {"1-city/": "/mnt/city/", "2-Süd/": r"C:\Süd"}),
        (["a/x", "b/x", "a/x"], {"1-x/": "a/x", "2-x/": "b/x", "3-x/": "a/x"}),
        (["a [5s].thm", "b" * 255], {"1-a_5s_thm/": "a [5s].thm", f"2-{'b' * 40}/": "b" * 255}),
    ],
)
def test_places(written, places):
    assert list(media_places(written).items()) == list(places.items())
