"""What the list of slides says about a file's name, and about a file that was rejected."""

from datetime import datetime

import pytest

from preflight.history.findings import Assessment, Cause, Uncertainty
from preflight.history.target_history import TargetHistory
from preflight.kiosk.media import RULES
from preflight.kiosk.schedule_words import describe_schedule
from preflight.project.inventory.hosts import Host
from preflight.records.last_seen import Sighting
from preflight.slides import SlideList, _bad_news, _list_slides, _Rejection, _with_failures_among
from preflight.status.targets import TargetStatus


@pytest.mark.parametrize(
    ("path", "words"),
    [
        ("a (until 2027-03-14).png", "no end date"),
        ("a [01.03-14.03].png", "no end date; only from 01:03 to 14:03 o'clock"),
        ("a [14.3.2027].png", "only on Sunday 14 March 2027"),
        ("[until 2027-03-14]/a [until 2027-04-01].png", "until Sunday 14 March 2027"),
        ("a [1.3.2027-14.3.2027].png", "from Monday 1 March 2027 until Sunday 14 March 2027"),
        ("a [mo-fr, sun].png", "no end date; only on Monday to Friday and Sunday"),
        ("a [untill].png", ""),
    ],
)
def test_name_is_put_into_words(path, words):
    assert describe_schedule(path, slideshow=True) == words
    assert describe_schedule(path, slideshow=False) == "no end date"


@pytest.mark.parametrize(
    ("name", "has_earlier_version", "is_confirmed", "fallback_state", "ending"),
    [
        ("a.png", True, True, "fallback", "still shows the EARLIER VERSION of this file"),
        ("a.png", True, False, "fallback", "should still show the EARLIER VERSION of this file"),
        ("a [sat].png", True, True, "showing", "which is not due at this time"),
        ("a.png", False, True, "showing", "damaged"),
        ("a.png", None, True, "showing", "had an earlier version of this file, it keeps that one"),
    ],
)
def test_earlier_version_is_claimed_only_if_known(
    name, has_earlier_version, is_confirmed, fallback_state, ending
):
    shows = SlideList(datetime(2027, 3, 2), "UTC", is_zone_assumed=False, is_confirmed=is_confirmed)
    rejected = {name: _Rejection("damaged", has_earlier_version)}
    faults = {name: "", "[otherwise].png": ""}
    poster, fallback = _list_slides(faults, rejected, None, shows, slideshow=True)
    assert (poster.state, fallback.state) == ("cannot_show", fallback_state)
    assert poster.reason.endswith(ending)


@pytest.mark.parametrize(("name", "is_damaged"), [("a.JPG", True), ("a.zip", False)])
def test_file_of_another_format_is_not_called_damaged(name, is_damaged):
    assert ("damaged" in RULES.trial.explain(name, "unplayable")) == is_damaged


@pytest.mark.parametrize("other_errors", [[], ["the disk is full"]])
@pytest.mark.parametrize("out_of_service", ["", "in repair"])
def test_rejection_is_no_bad_news_and_hides_no_other_failure(other_errors, out_of_service):
    at = "2027-03-02T11:15:00.000000Z"
    rejection = Uncertainty(Cause.FAILED, "site.yml", at=at, detail="damaged")
    assessment = Assessment(playbooks={"site.yml": at}, uncertainties=[rejection])
    host = Host(name="north", out_of_service=out_of_service)
    status = TargetStatus(host, Sighting(), TargetHistory(), assessment=assessment)
    others = [Uncertainty(Cause.FAILED, at=at, detail=error) for error in other_errors]
    bad_news = _bad_news(_with_failures_among(others, status, "site.yml"))
    assert [news.detail for news in bad_news] == other_errors
