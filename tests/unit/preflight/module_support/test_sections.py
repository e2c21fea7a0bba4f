"""In a file with conditional sections, a line goes where it has the effect that its task means."""

import pytest

from preflight.module_support.line_edit import LineEdit, Preceding
from preflight.module_support.sections import RASPBERRY_PI, SSH_CLIENT, SSHD, format_of

KIOSK = "Match User kiosk"
IN_LOOP = Preceding(KIOSK, is_in_loop=True)
EARLIER_TASK = Preceding(KIOSK)


def edited(file_format, text, preceding=None, **params):
    """Return the result and its errors. In ``text`` and the result, ``|`` ends a line."""
    edit = LineEdit(format=file_format, preceding=lambda _: preceding or Preceding(), **params)
    content, warnings = edit.apply(text.replace("|", "\n").encode())
    assert edit.apply(content).content == content
    errors = [warning.labelled for warning in warnings if not warning.is_advisory]
    return content.decode().replace("\n", "|"), errors


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("/etc/ssh/sshd_config", SSHD),
        ("/etc/ssh/sshd_config.d/10-a.conf", SSHD),
        (r"C:\ProgramData\ssh\sshd_config", SSHD),
        ("/etc/ssh/ssh_config.d/a.conf", SSH_CLIENT),
        ("~/.ssh/config", SSH_CLIENT),
        ("/boot/config.txt", RASPBERRY_PI),
        ("/mnt/boot/firmware/config.txt", RASPBERRY_PI),
        ("/opt/app/config.txt", None),
        ("/opt/reboot/config.txt", None),
        ("/home/a/.git/config", None),
    ],
)
def test_format_is_recognised_by_its_path(path, expected):
    assert format_of(path) is expected


@pytest.mark.parametrize(
    ("text", "params", "after"),
    [
        ("match user a|A 1|", {}, "A 2|match user a|A 1|"),
        ("a=1|B 1|A 1|", {}, "A 2|B 1|A 2|"),
        ("A 1|Match User a|A 1|Match all|A 3|", {}, "A 2|Match User a|A 1|Match all|A 2|"),
        ("A 1|#A 0|", {"regex": "^#?A"}, "A 2|#A 0|"),
        ("A 1|A 3|", {"like": "A *", "match": "last"}, "A 1|A 2|"),
        ("Port 1|", {"line": "Port 2"}, "Port 1|Port 2|"),
        ("port=1|", {"line": "Port 2", "like": "Port *"}, "Port 2|"),
        (f"A 1|{KIOSK}|", {"like": "A *", "after": KIOSK}, f"A 1|{KIOSK}|A 2|"),
        (f"{KIOSK}|B 1|A 1|", {"after": "B 1"}, f"{KIOSK}|B 1|A 2|"),
        ("Include x|A 1|", {"before": "Include *"}, "A 2|Include x|A 1|"),
        ("Match User a|Match User b|", {"before": "Match *"}, "A 2|Match User a|Match User b|"),
        (
            "A 1|Match User a|Match User b|",
            {"before": "Match User b"},
            "A 1|Match User a|A 2|Match User b|",
        ),
        (f"A 1|{KIOSK}|", {"line": " A 2", "like": "A *"}, f"A 1|{KIOSK}| A 2|"),
        (f"A 2|{KIOSK}|A 2|", {"after": KIOSK, "absent": True}, f"A 2|{KIOSK}|"),
        ("A 2|", {"after": KIOSK, "absent": True}, "A 2|"),
        (
            f"A 2|{KIOSK}| A 2|",
            {"line": " A 2", "absent": True, "preceding": EARLIER_TASK},
            f"A 2|{KIOSK}|",
        ),
        (f"A 1|{KIOSK}||Match all|", {"preceding": IN_LOOP}, f"A 1|{KIOSK}|A 2||Match all|"),
        ("A 1|", {"preceding": IN_LOOP}, f"A 1|{KIOSK}|A 2|"),
        (f"{KIOSK}|", {"preceding": EARLIER_TASK}, f"A 2|{KIOSK}|"),
        (
            f"{KIOSK}|# BEGIN|Match User b| A 1|# END|",
            {"line": " A 2", "preceding": EARLIER_TASK},
            f"{KIOSK}| A 2|# BEGIN|Match User b| A 1|# END|",
        ),
    ],
)
def test_sshd(text, params, after):
    assert edited(SSHD, text, **{"line": "A 2", **params}) == (after, [])


@pytest.mark.parametrize(
    ("text", "params", "after"),
    [
        ("", {}, "Host *|A 2|"),
        ("#A 0|Host a|A 1|", {"like": "A *"}, "#A 0|Host a|A 1|Host *|A 2|"),
        ("Host a| A 1|Host *|", {"line": " A 2"}, "Host a| A 1|Host *| A 2|"),
        ("Host *|A 1|Host a|", {}, "Host *|A 2|Host a|"),
        ("Host *|Host a|", {"after": "Host *"}, "Host *|A 2|Host a|"),
        ("Host a|A 1|Host b|", {"like": "A *", "after": "Host b"}, "Host a|A 1|Host b|A 2|"),
        ("Host *|A 1|", {"line": "Host a"}, "Host a|Host *|A 1|"),
        (
            "Host *|A 1|",
            {"line": "", "block": "Host a\nA 2", "marker": "#{mark}"},
            "#BEGIN|Host a|A 2|#END|Host *|A 1|",
        ),
    ],
)
def test_ssh_client(text, params, after):
    assert edited(SSH_CLIENT, text, **{"line": "A 2", **params}) == (after, [])


@pytest.mark.parametrize(
    ("text", "params", "after"),
    [
        ("b=1|", {}, "b=1|a=2|"),
        ("[cm4]|b=1|", {}, "[cm4]|b=1|[all]|a=2|"),
        ("[pi4]|a=2|[all]|", {}, "[pi4]|a=2|[all]|a=2|"),
        ("a=1|[pi4]|a=1|", {"like": "a=*"}, "a=2|[pi4]|a=1|"),
        ("a=1|[all]|", {"like": "a=*", "after": "[all]"}, "a=1|[all]|a=2|"),
        ("[pi4]|a=1|", {"line": "#a=1", "like": "a=*"}, "[pi4]|#a=1|"),
        (
            "[cm4]|#BEGIN|a=1|#END|",
            {"line": "", "block": "a=2", "marker": "#{mark}"},
            "[cm4]|[all]|#BEGIN|a=2|#END|",
        ),
    ],
)
def test_raspberry_pi(text, params, after):
    assert edited(RASPBERRY_PI, text, **{"line": "a=2", **params}) == (after, [])


@pytest.mark.parametrize(
    ("file_format", "anchor"), [(SSHD, KIOSK), (SSHD, "Match*kiosk"), (SSH_CLIENT, "Host *")]
)
def test_missing_heading_never_leads_to_another_line(file_format, anchor):
    with pytest.raises(ValueError, match="has no line matching"):
        edited(file_format, "A 1|Host a|", line="A 2", like="A *", after=anchor)


@pytest.mark.parametrize("keyword", ["ForceCommand", "ChrootDirectory"])
def test_setting_that_would_lock_everybody_out_needs_an_anchor(keyword):
    text, params = f"{KIOSK}|{keyword} /a|", {"line": f"{keyword} /b", "like": f"{keyword} *"}
    (error,) = edited(SSHD, text, **params)[1]
    assert f"write after: '{KIOSK}' [ambiguous_line]" in error
    assert edited(SSHD, text, after=KIOSK, **params) == (text.replace("/a", "/b"), [])
    assert edited(SSHD, f"{keyword} /a|{text}", **params) == (f"{keyword} /b|{text}", [])


def test_like_prefers_an_active_line_to_a_comment_but_regex_does_not():
    assert edited(None, "a=1|#a=0|", line="a=2", like="*a=*") == ("a=2|#a=0|", [])
    assert edited(None, "a=1|#a=0|", line="a=2", like="*a=*", match="last")[0] == "a=1|a=2|"
    assert edited(None, "a=1|#a=0|", line="a=2", regex="a=")[0] == "a=1|a=2|"


@pytest.mark.parametrize(
    ("text", "params", "after"),
    [
        ("s {| a;|}|b|", {"regex": r"^s \{[^}]*\}", "replace": "s {}"}, "s {}|b|"),
        ("<a>|1|</a>|", {"regex": "<a>[^<]*</a>", "replace": "<a>2</a>"}, "<a>2</a>|"),
        ("exec a|", {"regex": "^exec (a|b)$", "replace": 'exec c "$1"'}, 'exec c "$1"|'),
        (
            "iface lo|iface a| x 1|auto b|",
            {"line": "auto b", "after": "iface lo"},
            "iface lo|iface a| x 1|auto b|",
        ),
    ],
)
def test_correct_edit_that_resembles_a_mistake_is_no_error(text, params, after):
    assert edited(None, text, **params) == (after, [])


@pytest.mark.parametrize("regex", [r"^a=\s*\S+", r"^[^#]*b=1", r"^a=\s*\w", r"^a=[^#]{0,4}"])
def test_open_ended_match_that_takes_another_line_is_an_error(regex):
    warnings = LineEdit(regex=regex, replace="c=2").apply(b"a=\nb=1\n").warnings
    assert [(each.name, each.is_advisory) for each in warnings] == [("match_spans_lines", False)]


@pytest.mark.parametrize(
    ("file_format", "text", "old", "new"),
    [
        (SSH_CLIENT, "Host a| HostName x|Host b| HostName y|", "HostName x", "HostName z"),
        (SSH_CLIENT, "Host a| User x|Host *| User y|", "User x", " User z"),
        (SSHD, f"A 0|{KIOSK}| A 1|", "A 1", "A 2"),
        (RASPBERRY_PI, "[pi4]|a=1|[all]|", "a=1", "a=2"),
    ],
)
def test_pattern_for_an_old_value_finds_it_under_a_heading(file_format, text, old, new):
    assert edited(file_format, text, like=old, line=new) == (text.replace(old, new.strip()), [])


def test_old_value_for_all_is_preferred():
    assert edited(SSHD, f"#A 1|{KIOSK}|A 1|", like="A 1", line="A 2") == (f"A 2|{KIOSK}|A 1|", [])


@pytest.mark.parametrize("like", ["HostName *", "HostName gone"])
@pytest.mark.parametrize("line", ["HostName z", " HostName z"])
def test_host_name_is_not_given_to_all_hosts(like, line):
    text = "Host a| HostName x|Host *|"
    (error,) = edited(SSH_CLIENT, text, like=like, line=line)[1]
    assert "write after: 'Host a'" in error
    fixed = edited(SSH_CLIENT, text, like=like, line=line, after="Host a")
    assert fixed == ("Host a| HostName z|Host *|", [])


@pytest.mark.parametrize(
    ("file_format", "heading"), [(SSHD, KIOSK), (SSH_CLIENT, "Host a"), (RASPBERRY_PI, "[pi4]")]
)
def test_heading_is_not_removed_without_its_settings(file_format, heading):
    text = f"A 1|{heading}|A 1|"
    comment = {"regex": "^(?=[MH[])", "replace": "#"}
    removal = {"line": heading, "absent": True}
    for params in (removal, comment, {"like": heading, "line": f"#{heading}"}):
        (error,) = edited(file_format, text, **params)[1]
        assert "would join the section above" in error
        assert edited(file_format, f"A 1|{heading}|# note|", **params)[1] == []
    others = [LineEdit(line="A 1", absent=True, after=heading)]
    assert edited(file_format, text, others=lambda: others, **removal) == ("A 1|", [])
    others = [LineEdit(regex="^A", replace="#A")]
    assert edited(file_format, text, others=lambda: others, **comment)[1] == []
    renamed = heading.replace("4", "5").replace(" ", " b", 1).replace("bUser", "Group")
    assert edited(file_format, text, like=heading, line=renamed) == (f"A 1|{renamed}|A 1|", [])


def test_settings_of_a_removed_heading_may_leave_as_a_block():
    block = LineEdit(marker="#{mark}", absent=True)
    text = f"{KIOSK}|#BEGIN| A 1|#END|"
    assert edited(SSHD, text, line=KIOSK, absent=True, others=lambda: [block])[1] == []
    assert edited(SSHD, f"#BEGIN|{KIOSK}| A 1|#END|", marker="#{mark}", absent=True) == ("", [])
