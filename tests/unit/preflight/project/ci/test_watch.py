"""Opening hours, and mistakes in the ``watch`` section."""

import pytest

from preflight.errors import ConfigError
from preflight.project.inventory.loader import find_project
from preflight.project.watch import Hours, WatchConfig


def test_the_most_specific_hours_apply():
    always, never = (Hours(timezone="UTC", open=periods) for periods in (["0:00-24:00"], []))
    config = WatchConfig(hours={"all": always, "store": never, "foyer": always, "own": never})
    assert config.is_open("a", [], 0)
    assert not config.is_open("a", ["store"], 0)
    assert config.is_open("a", ["store", "foyer"], 0)
    assert not config.is_open("own", ["foyer"], 0)


@pytest.mark.parametrize(
    ("section", "message"),
    [
        ("hours: {all: {timezone: Europe/Berlim, open: []}}", "did you mean 'Europe/Berlin'"),
        ("hours: {all: {timezone: ../x, open: []}}", "unknown time zone"),
        ("hours: {all: {timezone: Europe, open: []}}", "unknown time zone"),
        ("hours: {all: {timezone: UTC, open: [9-5]}}", "24-hour clock"),
        ("hours: {all: {timezone: UTC, open: ''}}", "'' is not a period"),
        ("hours: {all: {timezone: UTC, open: [], closed: [2027-02-30]}}", "is not a date"),
        ("hours: {all: {timezone: UTC, open: [sun off, 2027-12-25 closed]}}", "24/7"),
        ("hours: {all: {timezone: UTC, open: [24/7, 2027-12-24, 2027-12-25 off]}}", "quotes"),
        ("alerts: {a: {}}", "exactly one of"),
        ("alerts: {a: {webhook: 'hooks.example/s3cret'}}", "must be an http://"),
        ("alerts: {a: {apprise: 'secret:mail'}}", "secret 'mail' not found"),
        ("alerts: {a: {command: [x], problems: [ofline]}}", "did you mean 'offline'"),
        ("alerts: {a: {command: [x], targets: [hall]}}", "unknown target or group 'hall'"),
        ("alerts: {a: 'https://hooks.example/s3cret'}", "must be a map"),
        ("heartbeat: ['https://hooks.example/s3cret']", "must be a string"),
    ],
)
def test_mistakes_are_located_without_quoting_an_address(tmp_path, section, message):
    (tmp_path / "preflight.yml").write_text(f"watch:\n  {section}\n")
    try:
        (problem,) = find_project(tmp_path).watch_problems
    except ConfigError as exc:
        (problem,) = exc.problems
    assert (problem.line, "s3cret" in str(problem)) == (2, False)
    assert message in problem.message
