"""Every form of a secret is masked, and other text is not."""

from __future__ import annotations

import base64
import html
import json
import os
import random
import re
import shlex
import string
import subprocess
from itertools import product
from unittest.mock import Mock
from urllib.parse import quote, quote_plus, urlencode
from xml.sax import saxutils

import markupsafe
import pytest
from hypothesis import given
from hypothesis import strategies as st
from requests.utils import requote_uri

from preflight.events import masking
from preflight.events.masking import MASK, Secrets
from preflight.templating.filters import FILTERS
from preflight.text import escape_controls

CANARY = 'c4n\'ry "$HOME" \\ pä/ss+w=rd; 秘密'
KEY = "-----BEGIN KEY-----\nAAAAbbbbCCCCdddd\n  EEEEffffGGGG+/hh\n-----END KEY-----\n"


def secrets(*values: str) -> Secrets:
    known = Secrets()
    for value in values:
        known.add(value)
    return known


def utf16(script: str) -> str:
    return base64.b64encode(script.encode("utf-16-le")).decode()


def forms(secret: str) -> dict[str, str]:
    around = f"user:{secret}"
    return {
        "plain": secret,
        "base64": base64.b64encode(secret.encode()).decode(),
        "base64 of more": base64.b64encode(f"{around} and more".encode()).decode(),
        "base64 for URLs": base64.urlsafe_b64encode(around.encode()).decode(),
        "URL": quote(secret, safe=""),
        "path of a URL": quote(secret),
        "form": quote_plus(secret),
        "query": urlencode({"p": secret}),
        "lower case URL": quote(secret, safe="").lower() if secret.islower() else quote(secret),
        "shell": shlex.quote(secret),
        "shell by hand": "'" + secret.replace("'", "'\\''") + "'",
        "JSON": json.dumps({"p": secret}),
        "JSON in UTF-8": json.dumps({"p": secret}, ensure_ascii=False),
        "Python": repr(secret),
        "JSON in JSON": json.dumps(json.dumps(secret)),
        "PowerShell": "'" + secret.replace("'", "''") + "'",
        "PowerShell's -EncodedCommand": utf16(f"Write-Output '{secret}'"),
        "quoted in -EncodedCommand": utf16("echo '" + secret.replace("'", "''") + "'; exit"),
        "XML": html.escape(secret),
    }


@pytest.mark.parametrize("form", forms(CANARY))
@pytest.mark.parametrize("secret", ["hunter2-long", CANARY, "correct horse battery"])
def test_a_secret_is_masked_in_every_form(secret: str, form: str) -> None:
    encoded = forms(secret)[form]
    masked = secrets(secret).mask(f"<{encoded}>")
    assert MASK in masked
    for piece in (secret, secret[2:-2]):
        assert piece not in masked
    # Only the edges of an encoded form may remain.
    assert len(masked) < len(encoded) * 0.7 + 12


def test_bash_trace_output_is_masked() -> None:
    script = 'set -x; : "$1"; printf "%q\\n" "$1"'
    result = subprocess.run(
        ["bash", "-c", script, "bash", CANARY.replace("秘密", "").replace("ä", "a")],
        capture_output=True,
        text=True,
        check=True,
    )
    masked = secrets(CANARY.replace("秘密", "").replace("ä", "a")).mask(
        result.stdout + result.stderr
    )
    assert "ss+w" not in masked
    assert masked.count(MASK) == 3


@given(st.text(min_size=8, max_size=30), st.binary(max_size=5), st.binary(max_size=5))
def test_base64_is_masked_wherever_the_secret_begins(
    secret: str, before: bytes, after: bytes
) -> None:
    data = before + secret.encode("utf-8", "surrogatepass") + after
    assert MASK in secrets(secret).mask(base64.b64encode(data).decode())


def test_lines_are_masked_separately_except_pem_markers() -> None:
    known = secrets(KEY)
    assert known.mask("AAAAbbbbCCCCdddd") == MASK
    assert known.mask("\tEEEEffffGGGG+/hh\r") == f"\t{MASK}\r"
    assert known.mask("-----BEGIN KEY-----") == "-----BEGIN KEY-----"
    assert known.mask(json.dumps(KEY)) == f'"{MASK}"'
    assert known.mask(f"x{KEY}y") == f"x{MASK}y"


@pytest.mark.parametrize("kept", range(4, 20))
def test_a_secret_that_was_shortened_is_masked_too(kept: int) -> None:
    secret = "c4nary-in-twenty-chars"
    assert secrets(secret).mask(f"run {secret[:kept]}… and {secret[:kept]}…") == (
        f"run {MASK}… and {MASK}…"
    )
    assert secrets("hunter2").mask("the hunt… and hunted…") == f"the {MASK}… and hunted…"
    assert secrets("hunter2").mask("hun… hunt") == "hun… hunt"


@pytest.mark.parametrize("cut", range(1, 22))
def test_secret_split_over_two_lines_is_mostly_masked(cut: int) -> None:
    secret = "c4nary-in-twenty-chars"
    masked = [secrets(secret).mask(f"is {secret[:cut]}"), secrets(secret).mask(secret[cut:] + "!")]
    left = [part.removeprefix("is ").removesuffix("!").replace(MASK, "") for part in masked]
    assert max(len(part) for part in left) < 8
    assert len("".join(left)) < 14


def test_ordinary_text_is_unchanged() -> None:
    text = "an ordinary line of aGVsbG8gd29ybGQ= and %20 and 'quotes'"
    assert secrets("hunter2", CANARY, KEY).mask(text) == text


def test_short_and_empty_secrets_are_not_masked() -> None:
    known = secrets("", "abc", "a\nb\nc")
    assert known.mask("abc a b c") == "abc a b c"


def test_secret_spanning_two_lines_is_masked_in_both() -> None:
    for cut in range(1, 12):
        lines = ["is hunter2-long"[: 3 + cut], "hunter2-long!"[cut:]]
        assert "".join(secrets("hunter2-long").mask_lines(lines)) == f"is {MASK}{MASK}!"


@pytest.mark.parametrize("width", [64, 76])
def test_a_long_key_is_masked_in_wrapped_base64_too(width: int) -> None:
    key = "".join(f"{number:x}" for number in range(10**6, 10**6 + 700))
    encoded = base64.b64encode(f"key={key}\n".encode()).decode()
    lines = [encoded[start : start + width] for start in range(0, len(encoded), width)]
    for part in (
        secrets(key).mask_lines(lines[:9]),
        [secrets(key).mask(line) for line in lines[1:9]],
    ):
        assert all(len(line.replace(MASK, "")) < 8 for line in part)


@given(st.text(alphabet="ab\n'…\ud800", min_size=4, max_size=12), st.text(alphabet="ab'…\ud800\n"))
def test_a_secret_is_found_wherever_it_is(secret: str, around: str) -> None:
    assert secret not in secrets(secret).mask(f"{around}{secret}{around}").replace(MASK, "\0")


def test_unquoted_shell_argument_is_masked() -> None:
    secret = 'long-"odd"-va\\lue'
    echoed = subprocess.run(
        ["sh", "-c", f"echo {secret}"], capture_output=True, text=True, check=True
    )
    assert secrets(secret).mask(echoed.stdout) == f"{MASK}\n"


def test_curly_quotes_are_doubled_for_powershell_and_masked() -> None:
    assert secrets("it\u2019s secret").mask("'it\u2019\u2019s secret'") == f"'{MASK}'"


@pytest.mark.parametrize(
    "form", [r"pä\u0026s'word", r"pä\u0026s\u0027word", r"p\xc3\xa4&s'word", "pä&amp;s&apos;word"]
)
def test_go_powershell_bytes_and_xml_escapes_are_masked(form):
    assert secrets("pä&s'word\n").mask(f"({form})") == f"({MASK})"


_OWN_ESCAPES = {
    "sh": shlex.quote,
    "PowerShell": lambda text: FILTERS["quote"](text, "powershell"),
    "command line": lambda text: subprocess.list2cmdline([text]),
    "repr": repr,
    "ascii": ascii,
    "JSON": json.dumps,
    "XML": saxutils.escape,
    "HTML": html.escape,
    "controls": escape_controls,
}
_FIRST_ESCAPES = {
    **_OWN_ESCAPES,
    "download": lambda text: quote(text, safe=string.punctuation.replace("\\", "")),
    "requests": requote_uri,
    "Jinja": lambda text: str(markupsafe.escape(text)),
    "pattern": re.escape,
    "summary": lambda text: " ".join(text.split()),
}


def test_secret_is_masked_after_any_two_of_our_escapes() -> None:
    rng = random.Random(1)
    for _ in range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", 10))):
        odd = "".join(rng.choices(string.punctuation.replace("%", "") + "  \t\x1bä秘’", k=12))
        known = secrets(f"HEAD{odd}TAIL")
        for (first, inner), (second, outer) in product(
            _FIRST_ESCAPES.items(), _OWN_ESCAPES.items()
        ):
            around = rng.choice(["", " ", "'", '"', "' \""])
            once = inner(f"x{around}HEAD{odd}TAIL{around}y")
            for masked in (known.mask(once), known.mask(outer(once))):
                assert "HEAD" not in masked, (first, second, odd)
                assert "TAIL" not in masked, (first, second, odd)


def _repetitive(rng: random.Random, size: int) -> str:
    rows = (f"INSERT INTO accounts VALUES ('kiosk', {number});\n" for number in range(size // 40))
    mostly_equal = "".join(rng.choices("ab", [60, 1], k=size))
    two_letters = "".join(rng.choices("ab", k=size))
    return rng.choice(
        ["a" * size, "abcdefg" * (size // 7), "".join(rows), mostly_equal, two_letters]
    )


def test_every_long_fragment_of_a_repetitive_secret_is_masked() -> None:
    rng = random.Random(1)
    for _ in range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", 10))):
        secret = _repetitive(rng, 20_000)
        known = secrets(secret)
        assert known.mask(f"<{secret}>") == f"<{MASK}>"
        for _ in range(20):
            start = rng.randrange(len(secret) - 200)
            fragment = secret[start : start + rng.randrange(64, 200)]
            assert set(known.mask(f"#{fragment}#")) <= set("#*"), fragment


def test_secrets_with_a_common_beginning_and_end_are_masked() -> None:
    values = [
        f"{prefix}{number}-password" for number in range(40) for prefix in ("a" * 9, "b" * 40)
    ]
    known = secrets(*values)
    assert [value for value in values if set(known.mask(f"#{value}#")) - set("#*")] == []
    assert known.mask("#aaaaaaaaa-password#") == "#aaaaaaaaa-password#"


@pytest.mark.parametrize("unit", ["a", "abcdefg", "0123456789abcdef\n"])
def test_comparisons_do_not_grow_with_a_repetitive_secret(unit: str, monkeypatch) -> None:
    compare = Mock(wraps=masking._may_match)
    monkeypatch.setattr(masking, "_may_match", compare)
    secret = unit * (200_000 // len(unit))
    known = secrets(secret)
    assert known.mask(secret[:79] + "…") == MASK + "…"
    assert known.mask(secret[1:70_000]) == MASK
    assert compare.call_count < 5000


def test_a_secret_added_after_the_first_search_is_masked() -> None:
    secrets = Secrets(["first-secret"])
    assert secrets.mask("first-secret later-secret") == f"{MASK} later-secret"
    secrets.add("later-secret")
    assert secrets.mask("only later-secret") == f"only {MASK}"


def test_the_middle_of_each_of_many_similar_secrets_is_masked() -> None:
    """They share their anchors, and are too many to be compared one by one."""
    chance = random.Random(1)
    values = ["".join(f"section-{chance.randbytes(12).hex()}" for _ in range(6)) for _ in range(12)]
    known = secrets(*values)
    assert {known.mask(f"<{value[40:150]}>") for value in values} == {f"<{MASK}>"}


@pytest.mark.parametrize(
    ("secret", "text", "shown"),
    [
        ("4711", "pin 4711", "pin *"),
        ("a b", "a b a%20b", "a b a%20b"),
        ("Kiosk-1", "kiosk-1 KIOSK-1", "kiosk-1 KIOSK-1"),
        ("Kiosk-12", "kiosk-12 KIOSK-12", "* *"),
        ("4711", "NDcxMQ==", "NDcxMQ=="),  # too short to tell from a word
        ("471100", "NDcxMTAw", "*"),
        ("two  spaces", "two spaces", "*"),
        (" pin-4711\n", "pin-4711", "*"),
        ("4711\nabc", "4711 abc", "* abc"),
        ("pin-4711", "pin-4711pin-4711", "**"),
        ("pin-4711", "pin-… pin-4… pin…", "*… *… pin…"),
    ],
)
def test_what_is_masked_and_what_is_too_common(secret: str, text: str, shown: str) -> None:
    assert secrets(secret).mask(text) == shown.replace("*", MASK)


def _random_text(size: int) -> str:
    return random.Random(size).randbytes(size // 2).hex()


@pytest.mark.parametrize("is_one_of_many", [False, True])
@pytest.mark.parametrize(
    ("line", "part", "is_masked"),
    [
        ("<{}", slice(8), True),
        ("<{}", slice(7), False),
        ("<{}", slice(40), True),
        ("<{}>", slice(40), False),
        ("{}>", slice(-8, None), True),
        ("{}>", slice(-7, None), False),
        ("{}>", slice(-40, None), True),
        ("<{}>", slice(-40, None), False),
        ("<{}>", slice(64), True),
        ("<{}>", slice(-64, None), True),
        ("<{}>", slice(50, 114), True),
        ("<{}>", slice(50, 113), False),
    ],
)
def test_a_part_is_masked_if_it_is_long_or_a_line_break_has_cut_it(
    line: str, part: slice, is_masked: bool, is_one_of_many: bool
) -> None:
    values = [f"same-key{_random_text(200 + 2 * number)}same-end" for number in range(12)]
    known = secrets(*values[0 if is_one_of_many else -1 :])
    text = line.format(values[-1][part])
    assert known.mask(text) == (line.format(MASK) if is_masked else text)


def test_a_large_secret_is_masked_by_its_longer_lines() -> None:
    known = secrets(f"{_random_text(17_000)}\n  twelve chars\nonly eleven\n")
    assert known.mask("twelve chars, only eleven") == f"{MASK}, only eleven"


@pytest.mark.parametrize("offset", [-20, -4, 0, 70_000])
def test_a_secret_is_masked_far_into_a_long_text(offset: int) -> None:
    before = "." * (64 * 1024 + offset)
    assert secrets("hunter2-long").mask(f"{before}hunter2-long.") == f"{before}{MASK}."


def test_a_secret_is_masked_after_a_very_long_one() -> None:
    long = _random_text(140_000)
    assert secrets(long, "hunter2").mask(f"{long} hunter2") == f"{MASK} {MASK}"


def test_lines_without_a_secret_are_returned_as_they_are() -> None:
    lines = ["it is a", "hunt"]
    assert secrets("hunter2").mask_lines(lines) is lines
    assert secrets("hunter2").mask_lines(["hunter2", "hunt"]) == [MASK, "hunt"]


def test_truncation_keeps_to_its_limit() -> None:
    assert [masking.truncate(text, 4) for text in ("abcd", "abcde")] == ["abcd", "abc…"]


def test_the_text_around_one_of_many_similar_secrets_stays_readable() -> None:
    values = [f"{'a' * 40}{number}-password" for number in range(20)]
    known = secrets(*values)
    assert {known.mask(f"before {value} after") for value in values} == {f"before {MASK} after"}


def test_a_secret_of_several_lines_is_not_taken_for_any_text_with_its_markers() -> None:
    keys = [KEY.replace("AAAAbbbb", f"number{number:02}") for number in range(12)]
    known = secrets(*keys)
    for marker in ("-----BEGIN KEY-----", "-----END KEY-----\n", r"-----BEGIN KEY-----\n"):
        assert known.mask(marker) == marker


def test_a_written_backslash_does_not_make_a_secret_one_of_several_lines() -> None:
    assert secrets(r"domain\new-user-pin").mask(r"as domain\new") == f"as {MASK}"


def test_a_short_secret_is_masked_if_many_others_begin_and_end_with_it() -> None:
    others = [f"same-key{number:02}same-key" for number in range(12)]
    assert secrets(*others, "same-key").mask("zsame-keyz") == f"z{MASK}z"
