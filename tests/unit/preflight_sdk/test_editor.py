"""A plugin from one function of a file's text."""

import dataclasses
import json
from configparser import ConfigParser
from traceback import format_exception
from xml.etree import ElementTree

import pytest

from preflight_sdk import Change, FileEditor
from preflight_sdk.testing import FakeTarget, Harness


def rename(text, to: str = "b"):
    return (text or "a\n").replace("a\n", f"{to}\n")


def editor(content, function=rename):
    files = {} if content is None else {"/f": content}
    return Harness(FileEditor(function, version="1", path="/f"), FakeTarget(files))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_file_keeps_its_form_and_shows_only_changed_lines(encoding, end):
    plugin = editor(f"privé{end}a".encode(encoding))
    checked = plugin.check({"to": "€"})
    assert checked.result.changes == (Change("/f", "a\n", "€\n"),)
    assert [op.method for op in checked.ops] == ["get_file"]
    plugin.apply({"to": "€"})
    assert plugin.target.files["/f"] == f"privé{end}€{end}".encode(encoding)
    assert not plugin.check({"to": "€"}).needs_change


def test_missing_file_is_created_only_with_content():
    assert editor(None).check().result.changes == (Change("/f", None, "b\n"),)
    assert not editor(None, lambda text: text).check().needs_change


def setting(text, value):
    return json.dumps({**json.loads(text), "v": value})


def test_missing_file_is_never_up_to_date():
    result = editor(None, lambda text: text).check().result
    assert (result.message, result.changes) == ("/f does not exist", (Change("/f", None, ""),))
    assert "/f does not exist" in editor(None, setting).check({"value": 1}).error
    assert not editor(None, lambda text, ensure: text).check({"ensure": "absent"}).result.changes


@pytest.mark.parametrize(
    ("declared", "old", "encoding"),
    [
        ("windows-1252", "", "cp1252"),
        ("iso-8859-15", "é", "iso-8859-15"),
        ("windows-1252", "é", "utf-8"),
        ("utf-16", "", "utf-8"),
        ("unknown", "", "utf-8"),
    ],
)
def test_declared_encoding_is_used_unless_the_bytes_contradict_it(declared, old, encoding):
    head = f'<?xml version="1.0" encoding="{declared}"?>{old}\n'
    plugin = editor(f"{head}a\n".encode(encoding))
    plugin.apply({"to": "ü€"})
    assert plugin.target.files["/f"] == f"{head}ü€\n".encode(encoding)


@pytest.mark.parametrize("old", ["iso-8859-1", "utf-16", "utf-8"])
@pytest.mark.parametrize("head", ["", "<?xml version='1.0' encoding='utf-8'?>"])
def test_xml_stays_readable_if_the_edit_changes_its_declaration(old, head):
    content = f'<?xml version="1.0" encoding="{old}"?><a>é</a>'.encode(old)
    plugin = editor(content, lambda text: f"{head}<a>café</a>")
    plugin.apply()
    assert ElementTree.fromstring(plugin.target.files["/f"]).text == "café"
    assert not plugin.check().needs_change


def test_error_does_not_quote_a_setting():
    content = b"PIN=4471\n"
    plugin = editor(content, lambda text: ConfigParser().read_string(text))
    outcome = plugin.check()
    assert "(line 1 of the file)" in outcome.error
    assert "PIN=4471" not in "".join(format_exception(outcome.exception))


def test_own_argument_named_mode_is_no_permission():
    plugin = editor(b"a\n", lambda text, mode: mode)
    assert plugin.apply({"mode": "dark", "owner": 0}).ops[-1].options == {"owner": "0"}


def test_text_without_a_last_newline_converges():
    assert not editor(b"/f", lambda text, path: path).check().needs_change


@pytest.mark.parametrize(
    ("content", "function", "args", "error"),
    [
        (b"a\n\0", rename, {}, "/f is not a text file"),
        (b"\xe9a\n", rename, {"to": "日"}, "cannot hold the new text"),
        (b"a\n", rename, {"to": 1}, "to must be text"),
        (b"a\n", lambda text, key: text, {}, "key is required"),
        (b"a\n", lambda text: None, {}, "must return the new text"),
    ],
)
def test_error_leaves_the_file_alone(content, function, args, error):
    plugin = editor(content, function)
    assert error in plugin.check(args).error
    assert error in plugin.apply(args).error
    assert plugin.target.files == {"/f": content}


def test_an_argument_can_declare_a_path_on_the_controller():
    declared = dataclasses.field(metadata={"format": "controller-path"})

    def playlist(text, films: str = declared):
        return text

    fields = {f.name: f for f in dataclasses.fields(FileEditor(playlist, version="1").params)}
    assert fields["films"].metadata == {"format": "controller-path"}
    assert fields["films"].default_factory is dataclasses.MISSING
