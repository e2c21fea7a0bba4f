"""What the controller says about brackets. ``debian13/test_slideshow.py`` compares the player."""

import pytest

from preflight.kiosk.slide_names import read_brackets


def test_parts_are_read_as_staff_type_them():
    name = "Sale [ 30 S,UNTIL  2027-03-14 ] [Tues \u2013 Friday, sun; 9.00 - 12:00].pdf"
    assert read_brackets(name) == [
        ("seconds", "30s"),
        ("until", "2027-03-14"),
        ("days", "tues-friday"),
        ("days", "sun"),
        ("times", "9.00-12:00"),
    ]


@pytest.mark.parametrize(
    ("name", "cause"),
    [
        ("[until 2027-03-14", "partner"),
        ("(from 2027-03-14]", "partner"),
        ("[ ]", "empty"),
        ("[1]", "cannot read '1'"),
        ("[0s]", "cannot read"),
        ("[2027-03-14]", "from 2027-03-14 until 2027-03-14"),
        ("[from 2027-03-01 to 2027-03-14]", "write 'until'"),
        ("[11am-2pm]", "24-hour"),
        ("[9.00-5.00]", "cannot read"),
        ("[from 14.03.2027]", "real date"),
        ("[until 2027-02-29]", "real date"),
        ("[from 2027-03-02 until 2027-03-01]", "ends before"),
        ("[10s 20s]", "twice"),
        ("[mon 09.00-12.00, tue 14.00-16.00]", "together"),
    ],
)
def test_doubtful_brackets_are_refused_with_their_cause(name, cause):
    with pytest.raises(ValueError, match=cause):
        read_brackets(name)
