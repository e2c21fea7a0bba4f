"""The parts of the Linux launcher say what they set, and reach a target as they are."""

import re
from pathlib import Path

import pytest

from preflight.module_support.paths.inspection import MAX_SHOWN_BYTES
from preflight.parsing.nested import texts_in
from preflight.project.actions import find_action
from preflight.project.playbook.inlined_scripts import read_action_source

ACTION = find_action("preflight/linux-desktop", Path())
PARTS = sorted(ACTION.parent.glob("preflight-app/*.sh"))
NO_VARIABLES = {"_", "bs", "count", "conv", "hide_pointer", "rotate"}  # words for dd and grep


def assigned_in(code: str) -> set[str]:
    code = re.sub(r"(?m)(^|\s)# .*", "", code)
    names = re.findall(r"(?<![\w$-])([a-z][a-z_]*)=", code) + re.findall(r"\bfor (\w+) in", code)
    names += " ".join(re.findall(r"\bread -r((?: [a-z_]+)+)", code)).split()
    return set(names) - NO_VARIABLES


@pytest.mark.parametrize("part", PARTS, ids=lambda part: part.stem)
def test_a_header_lists_what_its_part_sets(part: Path) -> None:
    header, _, code = part.read_text("utf-8").partition("\n\n")
    assert all(line.startswith("#") for line in header.splitlines())
    assert set(re.findall(r"\$([a-z_]+)", header)) == assigned_in(code)


def test_one_part_knows_the_kiosk() -> None:
    knowing = [part.name for part in PARTS if re.search("[/-]kiosk", part.read_text("utf-8"))]
    assert knowing == ["10-kiosk.sh"]


def test_the_joined_script_is_no_template() -> None:
    texts = texts_in(read_action_source(ACTION).data)
    (script,) = (text for text in texts if text.startswith("#!/bin/sh\n"))
    assert script.endswith("\nesac\n")
    assert "{{" not in script
    assert len(script.encode()) <= MAX_SHOWN_BYTES, "a diff would show only its checksum"
