"""Edits of INI files. The expected values come from configparser, Git and the shell."""

import configparser
import random
import re
import subprocess

import pytest

from preflight.modules.settings_files import ini_keys
from preflight.modules.settings_files.edit import edit_bytes


def edit(text: str, values=None, remove=()):
    """Return the text and the changes, and make sure that a second edit changes nothing."""
    ini_keys.check(values or {}, remove)
    content, changes = edit_bytes(ini_keys.edit, text.encode(), values or {}, remove)
    assert edit_bytes(ini_keys.edit, content, values or {}, remove) == (content, [])
    return content.decode(), changes


@pytest.mark.parametrize(
    ("old", "values", "new"),
    [
        ("", {"s": {"b": True}, "a": 1.5, "t": {}}, "a=1.5\n\n[s]\nb=true\n\n[t]\n"),
        (
            "[s]\r\na = 1",
            {"t": {"c": 3}, "s": {"b": ""}},
            "[s]\r\na = 1\r\nb =\r\n\r\n[t]\r\nc = 3\r\n",
        ),
        ("[s]\na=1", {"a": 2, "s": {"a": 3}}, "a=2\n[s]\na=3"),
        ("[s]\n\ta = 1\n\n; t\n[t]\n", {"s": {"b": 2}}, "[s]\n\ta = 1\n\tb = 2\n\n; t\n[t]\n"),
        ("[Seat:*]\n#user=\n", {"Seat:*": {"user": "kiosk"}}, "[Seat:*]\nuser=kiosk\n#user=\n"),
        ("[s] ; x\na: b=c\nd =\n", {"s": {"a": 1, "d": 2}}, "[s] ; x\na: 1\nd = 2\n"),
        ("[s]\na=1\n[t]\n[s]\nb=1\n", {"s": {"b": 2, "c": 3}}, "[s]\na=1\nc=3\n[t]\n[s]\nb=2\n"),
        ("skip\n!include x\nb=1\nb=2\n", {"skip": 0}, "skip=0\n!include x\nb=1\nb=2\n"),
        ("export A='x'\nB=\"y\" # b\n", {"A": "1 2", "B": 3}, "export A='1 2'\nB=\"3\" # b\n"),
        ("Mute=False\n", {"Mute": True}, "Mute=True\n"),
        # letter case
        ("[Audio]\nVolume=1\n", {"audio": {"volume": 2}}, "[Audio]\nVolume=2\n"),
        ("[s]\na=1\n", {"s": {"A": 2, "a": 1}}, "[s]\na=1\nA=2\n"),
        ("http_proxy=a\n", {"HTTP_PROXY": "a"}, "http_proxy=a\nHTTP_PROXY=a\n"),
        ('[r "A"]\nu=1\n', {'r "a"': {"u": 2}}, '[r "A"]\nu=1\n\n[r "a"]\nu=2\n'),
        # a default for all sections, as in mpv.conf
        ("fs=yes\n[night]\nvolume=5\n", {"volume": 70}, "fs=yes\nvolume=70\n[night]\nvolume=5\n"),
        # comments after a value
        ("a=70 ; loud\n", {"a": 80}, "a=80 ; loud\n"),
        ("a=70 ; loud\n", {"a": "max"}, "; loud\na=max\n"),
        ("; sound\na=hdmi ; the TV\n", {"a": "jack"}, "; sound\n; the TV\na=jack\n"),
        ("# app\nExec=a ; b\n", {"Exec": "c"}, "# app\nExec=c\n"),  # GLib has no ; comments
        ("a=Room #1\nb=#fff\n", {"a": "Room", "b": "x ; y"}, "a=Room\nb=x ; y\n"),
        # values with several lines
        ("a=x \\\n# c\n  -y=1 \\\nb=1\nc=1\n", {"a": "z", "b": 2}, "a=z\nc=1\nb=2\n"),
        ("a =\n  http://x?b=1\n\n  y\nb = 1\n", {"a": "z"}, "a = z\nb = 1\n"),
        ('a="x\n[s]\nb=1"\nc=1\n', {"b": 2}, 'a="x\n[s]\nb=1"\nc=1\nb=2\n'),
        ("a=C:\\x\\\nb=1\n", {"a": "D:\\", "b": 2}, "a=D:\\\nb=2\n"),
        ("a=1\n  b=1\n", {"a": 2, "b": 2}, "a=2\n  b=2\n"),
    ],
)
def test_values_are_set_in_the_layout_of_the_file(old, values, new):
    assert edit(old, values)[0] == new


def test_equal_values_in_another_spelling_are_unchanged():
    old = '[s]\n  a  =  70  \nb="x y" ; c\nc=True\nd=x ; y\ne=\n'
    assert edit(old, {"s": {"a": "70", "b": "x y", "c": True, "d": "x ; y", "e": ""}}) == (old, [])


def test_keys_and_sections_are_removed_and_comments_stay():
    old = "a=1\n[s]\nb=2\nc=3\n# about t\n[t]\nd\n[u]\n[t]\ne=4"
    new, changes = edit(old, {"s": {"c": 5}}, [("a",), ("s", "b"), ("t",), ("u",), ("v", "w")])
    assert new == "[s]\nc=5\n# about t\n"
    assert changes == [
        (("s", "c"), "3", "5"),
        (("a",), "1", None),
        (("s", "b"), "2", None),
        (("t", "d"), "(no value)", None),
        (("t", "e"), "4", None),
        (("u",), "(empty section)", None),
    ]


@pytest.mark.parametrize(
    ("old", "values", "cause"),
    [
        ("[s]\na=1\n[s]\na=1\n", {"s": {"a": 1}}, "has s.a twice, in lines 2 and 4"),
        ("a=1\n[s\n", {"a": 1}, "line 2 is neither a [section] nor a key"),
        ('{"a": 1}', {"a": 1}, "is not a valid INI file"),
        ("Port 22\n", {"Port": 23}, "has Port in line 1, which has no = after the key"),
        ("env =\n  A=1\n  B=2\n", {"env": 1}, "may be part of a value with several lines"),
        ("env =\n  A=1\n  B=2\n", {"B": 1}, "may be part of a value with several lines"),
        ("a=x \\\n", {"b": 1}, "would be read differently around b"),
        ("a=1\nb=1\nc=dogs'\n", {"a": "'90s"}, "would be read differently around a"),
        ("[PHP]\nlimit=1\n", {"limit": 2}, "has limit only in [PHP]: write values: {PHP: {limit"),
        ("a=1\n[s]\nb=1\n", {"s.b": 2}, "write {s: {b: …}} in values, or [[s, b]] in remove"),
        ("server:\n  port: 80\n", {"server": {"port": 1}}, "has server as a key, not a section"),
        ('a="x"\n', {"a": "it's $5"}, "has a in quotes, which cannot enclose the new value"),
        ('[s]\na="x"\n', {"s": {"a": 'x"y'}}, "which cannot enclose the new value"),
        ("", {"a": "1\n[admin]"}, "has a line break"),
        ("", {"a": " 1"}, "begins or ends with a space"),
        ("", {"a": "x\\"}, "ends with a backslash"),
        ("", {"a": '"x'}, "opens a quote"),
        ("", {"a": None}, "is null"),
        ("", {"a": [1]}, "is a list or a nested map"),
        ("", {"s": {"a": {"b": 1}}}, "is a list or a nested map"),
        ("", {"s": {"a": {}}}, "is a list or a nested map"),
        *[("", {name: 1}, "cannot be a name") for name in ("", "a=b", "#a", "[a]", "a\nb", " a")],
        ("", {"s]\n[t": {}}, "cannot be a name"),
    ],
)
def test_refusal_gives_the_cause(old, values, cause):
    with pytest.raises(ValueError, match=re.escape(cause)):
        edit(old, values)


def test_key_to_remove_has_at_most_a_section():
    with pytest.raises(ValueError, match=re.escape("INI has only [section, key]")):
        edit("", remove=[("a", "b", "c")])


def test_git_and_the_shell_read_the_new_values(tmp_path):
    file = tmp_path / "settings"
    old = '[core]\n\tbare\n\teditor = vi ; mine\n[remote "a"]\n\turl = "x#y"\n'
    file.write_text(edit(old, {"core": {"editor": "ed", "bare": 0}, 'remote "a"': {"url": "#"}})[0])
    listed = subprocess.check_output(["git", "config", "-f", file, "-l"], text=True)
    assert listed.split() == ["core.bare=0", "core.editor=ed", "remote.a.url=#"]
    file.write_text(edit('A="x" # a\nexport B=1\n', {"A": "y z", "B": "'$1'"})[0])
    assert subprocess.check_output(["sh", "-c", f'. {file}; echo "$A$B"']) == b"y z$1\n"


@pytest.mark.parametrize("quote", "'\"")
@pytest.mark.parametrize("text", ['S3cr$et"Zq#w9 x', "Children's wing", "Tr0ub$dor", "a`b`"])
def test_quoted_variable_stays_text_for_the_shell(tmp_path, quote, text):
    file = tmp_path / ".env"
    file.write_text(edit(f"A={quote}old{quote}\n", {"A": text})[0])
    assert subprocess.check_output(["sh", "-c", f'. {file}; printf %s "$A"'], text=True) == text


def test_dotted_name_in_remove_is_refused_only_for_a_nested_key():
    with pytest.raises(ValueError, match="as a nested key"):
        edit("[PHP]\nlimit=1\n", remove=[("PHP.limit",)])
    assert edit("PHP.other=1\n[PHP]\nlimit=1\n", remove=[("PHP.other",)])[0] == "[PHP]\nlimit=1\n"


SECTIONS = ["a", "Seat:*", "b c", "ü"]
NAMES = ["a", "b", "c.d", "e f", "Name[de]"]
TEXTS = ["", "1", "true", "x y", "a=b", "#fff", "x;y", "C:\\x\\", "[x]", "ü", "%d", "$x", "a: b"]


def read(text):
    parser = configparser.RawConfigParser()
    parser.optionxform = str  # type: ignore[assignment]
    parser.read_string(text.replace("\r\n", "\n"))
    return {section: dict(parser[section]) for section in parser.sections()}


def random_values(rng):
    return {
        section: {name: rng.choice(TEXTS) for name in rng.sample(NAMES, rng.randrange(4))}
        for section in rng.sample(SECTIONS, rng.randrange(4))
    }


def random_lines(rng):
    """Yield each line after the section and the key that it belongs to."""
    for section, settings in random_values(rng).items():
        yield (section,), f"[{section}]"
        indent = rng.choice(["", "", "\t"])
        for name, text in settings.items():
            separator = rng.choice(["=", " = ", "\t=  ", ": "])
            yield (section, name), f"{indent}{name}{separator}{text}{rng.choice(['', ' '])}"
            if rng.random() < 0.1:
                yield (section, name), f"{indent}  second line"
            if rng.random() < 0.3:
                yield (), rng.choice(["", f"#{name}=1", "; [a]", "  "])


@pytest.mark.full_except(seed=0)
@pytest.mark.parametrize("seed", range(20))
def test_file_parses_to_the_old_values_plus_the_edit_and_other_lines_keep_their_bytes(seed):
    rng = random.Random(seed)
    for _ in range(400):
        newline, values = rng.choice(["\n", "\r\n"]), random_values(rng)
        lines = [(key, line + newline) for key, line in random_lines(rng)]
        keys = [(rng.choice(SECTIONS), rng.choice(NAMES))[: rng.randint(1, 2)] for _ in range(3)]
        remove = [key for key in keys if key[0] not in values]
        old = "".join(line for _, line in lines)
        expected = read(old)
        for section, *name in remove:
            (expected.get(section, {}) if name else expected).pop([section, *name][-1], None)
        for section, settings in values.items():
            expected.setdefault(section, {}).update(settings)

        new, changes = edit(old, values, remove)

        assert read(new) == expected, old
        touched = {*remove, *(change.key for change in changes)}
        remaining = iter(new.splitlines(keepends=True))
        assert all(line in remaining for key, line in lines if key not in touched), old
