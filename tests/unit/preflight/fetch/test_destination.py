import pytest

from preflight.fetch.destination import Destination, local_name


@pytest.mark.parametrize(
    ("name", "on_posix", "on_windows"),
    [
        ("console 1.log", "console 1.log", "console 1.log"),
        ("12:30.log", "12:30.log", "12%3A30.log"),
        ("..\\up", "..\\up", "..%5Cup"),
        ("..", "%2E.", ".%2E"),
        (".. ", ".. ", "..%20"),
        ("hall/1", "hall%2F1", "hall%2F1"),
        ("NUL.txt", "NUL.txt", "%4EUL.txt"),
    ],
)
def test_name_stays_one_plain_name(name, on_posix, on_windows):
    assert local_name(name, windows=False) == on_posix
    assert local_name(name, windows=True) == on_windows


def test_names_from_a_target_cannot_leave_its_folder(tmp_path):
    path = Destination(tmp_path).path("hall/1", ["..", "/etc"])
    assert path == tmp_path / "hall%2F1" / local_name("..") / "%2Fetc"
