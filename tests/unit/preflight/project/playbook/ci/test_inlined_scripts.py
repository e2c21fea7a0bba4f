"""The longer shell of the Linux actions lies in files, and reaches their steps as text."""

import json
import shutil
from pathlib import Path
from zipfile import ZipFile

import pytest

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.project.playbook.inlined_scripts import read_action_source
from tests.support.command import preflight
from tests.support.folders import write_tree

HOST = "{name: a, transport: local, platform: {os: linux, arch: amd64}}"


def project(folder: Path, task: dict[str, object]) -> None:
    (folder / "preflight.yml").write_text(f"inventory: {{hosts: [{HOST}]}}")
    (folder / "site.yml").write_text(json.dumps({"tasks": [task]}))


@pytest.mark.parametrize("newline", [b"\n", b"\r\n"])
def test_only_the_header_is_left_out(tmp_path: Path, newline: bytes) -> None:
    action = b"tasks: [{shell: {unless: [&it {_inline: steps/a.sh}], args: [-c, *it]}}]"
    script = b"# Header\n# too\n\n# Kept\n\necho\n".replace(b"\n", newline)
    write_tree(tmp_path, {"action.yml": action, "steps/a.sh": script})
    code = "# Kept\n\necho\n"
    expected = {"tasks": [{"shell": {"unless": [code], "args": ["-c", code]}}]}
    assert read_action_source(tmp_path / "action.yml").data == expected


def test_parts_are_joined_in_order(tmp_path: Path) -> None:
    action = b"tasks: [{file: {content: {_inline: tool/*.sh}}}]"
    parts = {"tool/2.sh": b"# B\n\nb\n", "tool/1.sh": b"# A\n\n#!/bin/sh\n", "tool/._1.sh": b"x"}
    write_tree(tmp_path, {"action.yml": action, **parts})
    expected = {"tasks": [{"file": {"content": "#!/bin/sh\n\nb\n"}}]}
    assert read_action_source(tmp_path / "action.yml").data == expected


def test_a_users_copy_needs_the_whole_folder(tmp_path: Path) -> None:
    copy = shutil.copytree(BUILTIN_FOLDERS[0] / "linux-autologin", tmp_path / "actions/own")
    project(tmp_path, {"uses": "own", "with": {"username": "kiosk"}})
    assert preflight(tmp_path, "validate", "site.yml").code == 0
    (copy / "steps/sign-in.sh").unlink()
    assert "steps/sign-in.sh is missing: copy" in preflight(tmp_path, "validate", "site.yml").err


def test_a_bundle_has_the_text_in_its_plan(tmp_path: Path) -> None:
    project(tmp_path, {"uses": "preflight/linux-autologin", "with": {"username": "kiosk"}})
    outcome = preflight(tmp_path, "stage", "site.yml")
    assert outcome.code == 0, outcome.err
    with ZipFile(tmp_path / outcome.out.strip()) as bundle:
        plans = b"".join(bundle.read(name) for name in bundle.namelist() if name.endswith(".json"))
    assert b"SDDM needs a session" in plans
    assert b"_inline" not in plans
