"""The keys of a one-off command, which masking cannot reach."""

import pytest

from preflight.engine.preparation import prepare
from preflight.project.playbook.ad_hoc import ad_hoc_playbook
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
