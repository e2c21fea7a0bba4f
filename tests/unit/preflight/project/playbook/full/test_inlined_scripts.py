"""The expensive tests of ``../ci/test_inlined_scripts.py``."""

from pathlib import Path

import pytest
import yaml

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.parsing.nested import texts_in
from preflight.project.playbook.inlined_scripts import read_action_source

ACTIONS = sorted(file for folder in BUILTIN_FOLDERS for file in folder.glob("linux-*/action.yml"))


@pytest.mark.parametrize("file", ACTIONS, ids=lambda file: file.parent.name)
def test_long_scripts_are_files_and_each_is_used(file: Path) -> None:
    steps = [task.get("shell") for task in yaml.safe_load(file.read_text("utf-8"))["tasks"]]
    long = [text for text in texts_in(steps) if text.count("\n") >= 10]
    assert not long, "move it to steps/NAME.sh, and write {_inline: steps/NAME.sh}"
    loaded = list(texts_in(read_action_source(file).data))
    for script in file.parent.glob("steps/*"):
        code = script.read_text("utf-8").partition("\n\n")[2]
        assert code in loaded, script
        assert "{{" not in code, "pass values in env, so that they stay text"
