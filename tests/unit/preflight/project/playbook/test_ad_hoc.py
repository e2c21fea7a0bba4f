"""The keys of a one-off command, which masking cannot reach."""

import pytest
import yaml

from preflight.engine.preparation import prepare
from preflight.project.playbook.ad_hoc import ad_hoc_playbook, script_of
from preflight.project.playbook.program_names import program_of
from preflight.request import Request


def keys(folder, text):
    (folder / "preflight.yml").write_text("project: museum\n")
    (folder / "command.yml").write_text(text)
    return [task.key for task in prepare(Request(playbook=folder / "command.yml")).playbook.tasks]


@pytest.mark.parametrize(
    ("is_windows", "expected"),
    [(False, ["command"]), (True, ["command"]), (None, ["command", "command-2"])],
)
def test_key_does_not_derive_from_the_command(tmp_path, is_windows, expected):
    assert keys(tmp_path, ad_hoc_playbook(["echo Hunter2"], {is_windows})) == expected


def test_stored_command_keeps_the_key_that_its_retry_looks_for(tmp_path):
    stored = "{name: '! df -h', tasks: [{name: df -h, shell: {cmd: sh, args: [-c, df -h]}}]}"
    assert keys(tmp_path, stored) == ["df-h"]
    assert script_of(stored.encode()) == "df -h"


@pytest.mark.parametrize(
    ("command", "program"),
    [
        (["rm", "-r", "a; b", "a" * 70], "rm"),
        (["LANG=C ls 'a|b' >/a 2>&1\n"], "ls"),
        (["ls && rm -r videos"], ""),
        (["echo", "it's", "a b" * 30], "echo"),
        (['echo "$HOME; a" &'], "echo"),
        (['echo "$(rm -r videos)"'], ""),
        (["ls # it's\nrm -r videos # it's"], ""),
        ([r"echo \'; rm -r videos; echo \'"], ""),
        (["ls & rm -r videos"], ""),
        (["ls | xargs rm"], ""),
        (["ls\nrm -r videos"], ""),
        (["ls $(rm -r videos)"], ""),
        (["ls `rm -r videos`"], ""),
        ([f"ls '{'a' * 70}'; rm -r videos"], ""),
        (["ls {{ room }}; rm -r videos"], ""),
        ([r"dir C:\; del videos"], ""),
    ],
)
def test_the_name_tells_the_program_only_if_there_is_one(command, program):
    (task,) = yaml.safe_load(ad_hoc_playbook(command, {False}))["tasks"]
    assert program_of(task["name"]) == program
