"""A plugin's environment and the SDK that the host supplies."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.plugins.launch import plugin_environment
from preflight.secrets.vault import IDENTITY_VARIABLE
from tests.support.command import PLUGINS


def test_relative_pythonpath_starts_in_the_current_folder_if_it_is_there(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "lib").mkdir()
    monkeypatch.chdir(tmp_path)
    entries = plugin_environment({"PYTHONPATH": "lib::.:in-project"})["PYTHONPATH"].split(":")
    assert entries[:-1] == [str(tmp_path / "lib"), str(tmp_path), "in-project"]


def test_withholds_the_age_identity() -> None:
    variables = plugin_environment({"PYTHONPATH": "/mine", IDENTITY_VARIABLE: "AGE-SECRET"})
    assert variables == {"PYTHONPATH": f"/mine:{PLUGINS}/preflight_sdk/offered"}
