"""A review covers several ``file_line`` tasks on one file."""

import pytest

from tests.support.site import Site, sh


def edit(**params):
    return {"file_line": {"path": "conf", **params}}


def apply_reviewed(folder, content, *tasks):
    """Review and apply the tasks, and return the resulting content."""
    site = Site(folder)
    if content is not None:
        site.write("conf", content)
    site.playbook(*({"name": f"task {index}", **task} for index, task in enumerate(tasks)))
    site.run("check", "site.yml", "--save", "seen.json")
    site.run("apply", "--reviewed", "seen.json")
    return site.read("conf")


@pytest.mark.parametrize("content", [None, "a=1\nb=1", "a=1\npassword=x\nb=1\n"])
def test_unchanged_playbook_applies(tmp_path, content):
    loop = edit(line="{{ item }}")
    result = apply_reviewed(
        tmp_path,
        content,
        edit(line="a=2", like="a=*"),
        edit(line="b=2", like="b=*"),
        loop | {"for_each": ["c", "d"]},
        loop | {"for_each": ["e", "f"]},
    )
    assert result.replace("password=x\n", "") == "a=2\nb=2\nc\nd\ne\nf\n"


def test_edit_of_a_line_that_an_earlier_edit_adds(tmp_path):
    tasks = edit(line="b=1"), edit(regex="=1", replace="=2")
    assert apply_reviewed(tmp_path, "a=1\n", *tasks) == "a=2\nb=2\n"


def test_command_between_two_edits(tmp_path):
    tasks = edit(line="b"), sh("echo other >>conf"), edit(line="c")
    assert apply_reviewed(tmp_path, "a\n", *tasks) == "a\nb\nother\nc\n"
