"""The state of a host never collides with the key file."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.run.state.files import StatePaths
from tests.support.command import preflight


def test_host_named_key_saves_its_state(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: key, transport: local}]}")
    (tmp_path / "p.yml").write_text(
        f"tasks: [shell: {{script: '>made', creates: {tmp_path}/made}}]"
    )
    assert preflight(tmp_path, "apply", "p.yml").code == 0
    paths = StatePaths(tmp_path, tmp_path)
    assert (paths.folder / "key").is_file()
    assert paths.stored_targets() == ["key"]
    assert list(paths.stored_playbooks("key")) == ["p.yml"]


@pytest.mark.parametrize("name", ["key", "Key", "KEY", "key."])
def test_folder_differs_from_the_key_file_on_any_file_system(tmp_path: Path, name: str) -> None:
    folder = StatePaths(tmp_path, tmp_path).of(name, "p.yml").parent
    assert folder.name.lower().rstrip(".") != "key"


def test_folder_of_an_earlier_release_stays_in_use(tmp_path: Path) -> None:
    paths = StatePaths(tmp_path, tmp_path)
    (paths.folder / "Key").mkdir(parents=True)
    assert paths.of("Key", "p.yml") == paths.folder / "Key" / "p.yml.json"
