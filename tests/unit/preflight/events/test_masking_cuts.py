"""A secret stays masked when it is cut or wrapped, and its words stay readable elsewhere."""

import random
import string
import textwrap
from dataclasses import dataclass

import pytest

from preflight.events import Change, Line, TaskFinished, TaskOutput
from preflight.events.bus import Bus
from preflight.events.masking import MASK, Secrets
from preflight.events.masking.excerpts import excerpt, excerpt_of_end
from preflight.events.masking.process_secrets import PROCESS_SECRETS
from preflight.interfaces.target import ExecResult
from preflight.module_support.script_output import error_summary
from preflight_sdk.errors import InvalidParams
from preflight_sdk.params import load

SECRET = "Tq7vKx92mWz4Lp8Rb3Nc"


@pytest.mark.parametrize("mark", ["…", " … ", "...", " ... "])
def test_both_sides_of_an_ellipsis_are_masked(mark):
    text = f"({SECRET[:8]}{mark}{SECRET[-8:]})"
    assert Secrets([SECRET]).mask(text) == f"({MASK}{mark}{MASK})"


@pytest.mark.parametrize("part", [SECRET[:16], SECRET[-16:]])
def test_most_of_a_secret_is_masked_without_a_mark(part):
    assert Secrets([SECRET]).mask(f"bad key '{part}' (cut)") == f"bad key '{MASK}' (cut)"


def test_words_of_a_secret_stay_readable():
    known = Secrets(["Administrator1!", "kiosk-2024", "my-password", "https://cms.test/" + SECRET])
    lines = ["Administrator logs in", "Starting kiosk...", "  password: x", "https://cms.test/a"]
    assert known.mask_lines(lines) == lines
    assert known.mask("\n".join(lines)) == "\n".join(lines)


def test_a_secret_that_is_mostly_padding_is_found_across_lines():
    assert Secrets(["a | b"]).mask_lines(["a ", "| b"]) == [MASK, MASK]


def test_a_wrapped_secret_is_masked_in_any_batches():
    for seed in range(300):
        rng = random.Random(seed)
        words = ("".join(rng.choices(string.ascii_letters, k=rng.randint(4, 30))) for _ in range(3))
        secret = " ".join(list(words)[: rng.randint(1, 3)])
        left, right = rng.choice(["", "   ", "     | "]), " " * rng.choice([0, 1, 40])
        rows = textwrap.wrap(f"{'#' * rng.randint(1, 40)}{secret}#", rng.randint(3, 40))
        lines = [left + row + right for row in rows]
        bus, shown, waiting = Bus(), [], []
        bus.hide(secret)
        for line in [*lines, "#"]:
            waiting.append(Line("err", line))
            if line == "#" or rng.random() < 0.6:
                event = TaskOutput(target="a", task="t", lines=waiting)
                ready, waiting = bus.emit_lines(event, "soon")
                shown += [each.text for each in ready]
        assert len(shown) == len(lines) + 1
        assert set("".join(shown)) <= set("#*| "), (seed, lines, shown)
        assert set(bus.mask("\r\n".join(lines))) <= set("#*| \r\n"), seed


def test_an_excerpt_has_no_character_of_a_secret(monkeypatch):
    monkeypatch.setattr(PROCESS_SECRETS, "_secrets", Secrets([SECRET]))
    text = f"#####{SECRET}#####"
    for limit in range(2, len(text)):
        for part in (
            excerpt(text, limit),
            excerpt(text.encode(), limit),
            excerpt_of_end(text, limit),
        ):
            assert set(part) <= set("#*…")
            assert len(part) == min(limit, 10 + len(MASK))


def test_our_own_cuts_are_marked(monkeypatch):
    monkeypatch.setattr(PROCESS_SECRETS, "_secrets", None)  # as in a program that embeds the engine
    summary = error_summary(ExecResult(stderr=("#" * 188 + SECRET).encode()))
    text = f"({summary}) ({excerpt_of_end(SECRET, 12)})"
    assert Secrets([SECRET]).mask(text) == f"({'#' * 188}{MASK}…) (…{MASK})"


def test_an_attribute_shows_no_more_than_its_path():
    bus = Bus()
    bus.hide("Museum (K7Q2)")
    changes = [Change.of("Museum", "K7Q2"), Change.of("Museum (K7Q2)", "mode")]
    event = bus.masked(TaskFinished(target="a", task="t", status="changed", changes=changes))
    assert [change.attribute for change in event.changes] == [MASK, "mode"]


def test_the_sdk_marks_its_cut_of_an_invalid_param():
    @dataclass
    class Params:
        port: int

    with pytest.raises(InvalidParams) as raised:
        load(Params, {"port": "#" * 67 + SECRET})
    assert Secrets([SECRET]).mask(str(raised.value)).endswith(f"#{MASK}…")
