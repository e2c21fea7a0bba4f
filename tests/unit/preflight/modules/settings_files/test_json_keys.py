"""Edits of JSON files. The expected values come from Python's parser, and from a plain merge."""

import codecs
import copy
import json
import random
import re

import pytest

from preflight.modules.settings_files import json_keys
from preflight.modules.settings_files.edit import edit_bytes


def edit(data: bytes, values=None, remove=()):
    """Return the content and the changes, and make sure that a second edit changes nothing."""
    json_keys.check(values or {}, remove)
    content, changes = edit_bytes(json_keys.edit, data, values or {}, remove)
    assert edit_bytes(json_keys.edit, content, values or {}, remove) == (content, [])
    return content, changes


@pytest.mark.parametrize(
    ("old", "values", "new"),
    [
        ("", {"a": {"b": [1]}}, '{\n  "a": {\n    "b": [\n      1\n    ]\n  }\n}\n'),
        ("// empty", {"a": 1}, '// empty\n{\n  "a": 1\n}\n'),
        ("{}", {"a": None}, '{\n  "a": null\n}'),
        ('{"a":1,"b":{}}', {"b": {"c": [1, 2]}, "d": "ü"}, '{"a":1,"b":{"c":[1,2]},"d":"ü"}'),
        ('{ "a": 1 }\n', {"b": 2, "c": 3}, '{ "a": 1, "b": 2, "c": 3 }\n'),
        ('{\r\n\t"a" : 1\r\n}', {"b": [2]}, '{\r\n\t"a" : 1,\r\n\t"b" : [\r\n\t\t2\r\n\t]\r\n}'),
        ('{\n "a": 1 // one\n}', {"a": 0, "b": 2}, '{\n "a": 0, // one\n "b": 2\n}'),
        ('{\n "a": "//",\n}', {"b": 2}, '{\n "a": "//",\n "b": 2,\n}'),
        ('{\n "a": [1, 2]\n}', {"a": [3, 4]}, '{\n "a": [3, 4]\n}'),
        ('{"\\u0061": 1, "a.b": 1}', {"a": True, "a.b": "1"}, '{"\\u0061": true, "a.b": "1"}'),
        ('{"a": [0], "b": null}', {"a": [False], "b": {"c": 1}}, '{"a": [false], "b": {"c": 1}}'),
        ('{"a": 9007199254740992}', {"a": 2**53 + 1}, '{"a": 9007199254740993}'),
        ('{"x": 1e999, "x": NaN}', {"a": '"\n\\'}, '{"x": 1e999, "x": NaN, "a": "\\"\\n\\\\"}'),
    ],
)
def test_values_are_set_in_the_layout_of_the_file(old, values, new):
    assert edit(old.encode(), values)[0].decode() == new


@pytest.mark.parametrize(
    ("old", "remove", "new"),
    [
        ('{"a": 1, "b": 2, "c": 3}', [("a",), ("c",)], '{"b": 2}'),
        ('{\n "a": 1,\n "b": {\n  "c": 2\n }\n}', [("b",), ("b", "c")], '{\n "a": 1\n}'),
        ('{\n "a": 1, // one\n "b": 2 // two\n}', [("b",)], '{\n "a": 1 // one\n // two\n}'),
        ('{\n "a": 1,\n "b": 2,\n}', [("b",)], '{\n "a": 1,\n}'),
        ('{"a": 1}', [("a", "b"), ("c", "d")], '{"a": 1}'),
        ("", [("a",)], ""),
    ],
)
def test_keys_are_removed_with_their_commas(old, remove, new):
    assert edit(old.encode(), remove=remove)[0].decode() == new


def test_equal_values_in_another_spelling_are_unchanged():
    old = b'{"a": 1.0, "b": 0.69999999999999996, "c": "\\u00fc", "d": [{"y": 1e2, "x": 0}]}'
    values = {"a": 1, "b": 0.7, "c": "ü", "d": [{"x": 0, "y": 100}]}
    assert edit(old, values) == (old, [])


def test_changes_list_only_the_changed_keys():
    old = b'{"a": 1, "b": 2.50, "c": {"d": "\\ud83d"}}'
    assert edit(old, {"a": 1, "b": "2.5", "e": {"f": [1]}}, [("c", "d")])[1] == [
        (("b",), "2.50", '"2.5"'),
        (("e", "f"), None, "[1]"),
        (("c", "d"), '"\\ud83d"', None),
    ]


@pytest.mark.parametrize(
    ("bom", "encoding"),
    [
        (codecs.BOM_UTF8, "utf-8"),
        (codecs.BOM_UTF16_LE, "utf-16-le"),
        (codecs.BOM_UTF16_BE, "utf-16-be"),
        (b"", "cp1252"),
    ],
)
def test_encoding_is_kept(bom, encoding):
    old, new = (bom + f'{{"a": {n}, "b": "Führung"}}\r\n\x1a'.encode(encoding) for n in (1, 2))
    assert edit(old, {"a": 2})[0] == new


@pytest.mark.parametrize(
    ("old", "values", "cause"),
    [
        (b'{\n"a": 1\n"b": 2}', {"a": 1}, "expecting ',' delimiter in line 3, column 1"),
        (b'/*\n*/ {"a": "b', {"a": 1}, "unterminated string in line 2"),
        (b"{} /* open", {"a": 1}, "extra data in line 1"),
        (b"{,}", {"a": 1}, "is not valid JSON"),
        (b"[1]", {"a": 1}, "not a JSON object"),
        pytest.param(b"[" * 100_000, {"a": 1}, "nested too deeply", id="deep"),
        (b'{"a": {"b": 1,\n"b": 2}}', {"a": {"b": 2}}, "has a.b twice, in lines 1 and 2"),
        (b'{"a": [{"b": 1}]}', {"a": {"0": {"b": 2}}}, "has a list in a"),
        (b"\0" * 16, {"a": 1}, "is not a text file"),
        ("{}".encode("utf-16-le"), {"a": 1}, "is not a text file"),
        ("{}".encode("utf-32"), {"a": 1}, "is not a text file"),
        (b'{\r"a": 1\r}', {"a": 1}, "CR alone"),
        (b'{\n"b": "\xfc"}', {"a": "ü"}, "is not UTF-8 in line 2"),
        (b"{}", {"a": [float("nan")]}, "JSON cannot hold the value of a"),
    ],
)
def test_refusal_gives_the_cause(old, values, cause):
    with pytest.raises(ValueError, match=re.escape(cause)):
        edit(old, values)


def test_entry_of_a_list_cannot_be_removed():
    with pytest.raises(ValueError, match="has a list in a"):
        edit(b'{"a": [1]}', remove=[("a", "0")])


NAMES = ["a", "b", "c", "d.e", "ü", '"', "", "//"]
SCALARS = [
    0,
    1,
    1.5,
    10**30,
    True,
    False,
    None,
    "",
    "/* x */",
    'q"\\',
    ",}",
    "\n",
    "😀",
    [],
    [1, {}],
]


def random_map(rng, depth=2):
    return {
        name: random_map(rng, depth - 1) if depth and rng.random() < 0.4 else rng.choice(SCALARS)
        for name in rng.sample(NAMES, rng.randrange(5))
    }


def untidy(rng, value):
    """Return JSON with blanks, comments and trailing commas wherever they can be."""

    def gap():
        return rng.choice(["", "", " ", "\n", "\n  ", " \r\n\t", '/*<",>*/', " //<}>\n"])

    if not isinstance(value, dict):
        return json.dumps(value)
    members = [
        f"{gap()}{json.dumps(name)}{rng.choice(['', ' '])}: {untidy(rng, item)}{gap()}"
        for name, item in value.items()
    ]
    return "{" + ",".join(members) + rng.choice(["", ",<>"] if value else [""]) + gap() + "}"


def merged(old, values, remove):
    new = copy.deepcopy(old)
    for *parents, name in remove:
        place = new
        for parent in parents:
            place = place.get(parent) if isinstance(place, dict) else None
        if isinstance(place, dict):
            place.pop(name, None)
    for name, value in values.items():
        both_maps = isinstance(value, dict) and isinstance(new.get(name), dict)
        new[name] = merged(new[name], value, ()) if both_maps else value
    return new


def random_edit(rng):
    values = random_map(rng)
    keys = [tuple(rng.choices(NAMES, k=rng.randint(1, 2))) for _ in range(rng.randrange(5))]
    return values, [key for key in keys if key[0] not in values]


@pytest.mark.full_except(seed=0)
@pytest.mark.parametrize("seed", range(20))
def test_file_parses_to_the_old_values_plus_the_edit(seed):
    rng = random.Random(seed)
    for _ in range(500):
        old, (values, remove) = random_map(rng), random_edit(rng)
        text = untidy(rng, old).replace(",<>", ",")
        new = edit(text.encode(), values, remove)[0].decode()
        strict = re.sub(r'/\*<",>\*/|//<}>', "", new)
        strict = re.sub(r'(?<!"),(?=\s*})|,(?=\s*}(?!"))', "", strict)
        assert json.dumps(json.loads(strict)) == json.dumps(merged(old, values, remove)), text
        if not remove and not any(isinstance(old.get(name), dict) for name in values):
            assert new.count("<") == text.count("<")  # the comments


@pytest.mark.full_except(seed=0)
@pytest.mark.parametrize("seed", range(20))
def test_other_lines_keep_their_bytes(seed):
    """A file that a program has written looks as if that program had made the edit."""
    rng = random.Random(seed)
    for _ in range(500):
        old, (values, remove) = {"first": 1, **random_map(rng)}, random_edit(rng)
        layout = rng.choice([{"indent": 2}, {"indent": "\t"}, {"separators": (",", ":")}, {}])
        newline = rng.choice(["\n", "\r\n"])
        before, expected = (
            json.dumps(each, ensure_ascii=False, **layout).replace("\n", newline).encode()
            for each in (old, merged(old, values, remove))
        )
        after, changes = edit(before, values, remove)
        # These may keep their own layout: an emptied map, and what replaces a single line.
        had_one_line = any(old and new and new[0] in "[{" for _, old, new in changes)
        if not had_one_line:
            assert re.sub(rb"{\s+}", b"{}", after) == expected
