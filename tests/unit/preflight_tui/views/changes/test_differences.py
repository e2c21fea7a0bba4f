"""Grouping and selecting changes, and rendering them as Markdown."""

from preflight.events import (
    Change,
    ItemFinished,
    PlannedAction,
    TargetStarted,
    TaskFinished,
)
from preflight_tui.views.changes.differences import Differences
from preflight_tui.views.review.markdown import fenced, markdown


def task_finished(target, task="conf", *, changes=(), **fields):
    fields = {"status": "changed", "name": task, "index": 0, "difference": f"{target}!"} | fields
    return TaskFinished(target=target, task=task, changes=list(changes), **fields)


def differences_from(*events):
    differences = Differences()
    for event in events:
        differences.update(event)
    return differences


NEW = Change(path="/etc/a", before="one\n", after="two\n")
OTHER = Change(path="/etc/a", before="three\n", after="two\n")


def test_equal_changes_are_grouped_largest_first():
    differences = differences_from(
        task_finished("a", changes=[OTHER]),
        *(task_finished(name, changes=[NEW]) for name in "bcd"),
        task_finished("e", status="ok"),
    )
    assert [list(group.targets) for group in differences.groups()] == [["b", "c", "d"], ["a"]]


def test_task_name_includes_enclosing_actions():
    actions = [PlannedAction(key=key, name=key.upper(), uses="x") for key in ("a", "a/b")]
    began = TargetStarted(target="t", transport="ssh", address="t", actions=actions)
    differences = differences_from(
        began, task_finished("t", "a/b/c", name="C"), task_finished("t", "d/e", name="E")
    )
    assert [group.name for group in differences.groups()] == ["A: A/B: C", "E"]


def test_item_changes_belong_to_their_task():
    item = ItemFinished(target="a", task="conf", index=0, status="changed", changes=[NEW])
    (group,) = differences_from(item, task_finished("a")).groups()
    assert (group.changes, group.has_no_diff) == ([NEW], False)


def test_a_command_is_never_shown_as_no_change():
    differences = differences_from(task_finished("a", message="would run reboot"))
    assert differences.groups()[0].has_no_diff
    assert markdown("site", differences).endswith(" on a\n\n```\nwould run reboot\n```\n")


def test_only_selected_changes_are_approved():
    differences = differences_from(
        *(task_finished(name, changes=[NEW]) for name in "ab"), task_finished("a", "other")
    )
    conf, other = differences.groups()
    differences.select([conf, other], on=True)
    differences.select([conf], on=False, targets=["b"])
    assert (differences.approved_count(conf), differences.approved_count(other)) == (1, 1)
    assert differences.review("r").approved == {"a": {"conf": "a!", "other": "a!"}}


def test_markdown_escapes_untrusted_text():
    change = Change(path="x", before=None, after="```\n# not a heading\n")
    shown = markdown(
        "site", differences_from(task_finished("a*b", changes=[change], name="<b> [x](y)"))
    )
    assert r"\<b\> \[x\]\(y\)" in shown
    assert "a\\*b" in shown
    assert shown.count("````") == 2
    assert fenced("a ```` b").startswith("`````\n")


def test_a_long_file_hides_no_other_change():
    long = Change(path="/long", before=None, after="a line of it\n" * 9000)
    differences = differences_from(
        task_finished("a", "t1", changes=[long]), task_finished("a", "t2", changes=[NEW])
    )
    assert "**t2** on a" in markdown("site", differences)
    assert markdown("site", differences, in_full=True).count("+a line of it") == 9000
