"""Copy the SDK's source into the wheel's folder for editors.

``plugins/preflight_sdk/offered/preflight_sdk.py`` explains that folder. A checkout has links there,
but Git on Windows turns links into text files, so the wheel does not depend on them.
"""

from __future__ import annotations

import shutil
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class SdkForEditors(BuildHookInterface):
    """Adds temporary copies, since Hatch would move a file that it is told to include elsewhere."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self._copies = TemporaryDirectory()
        if version == "editable":
            return
        for source in Path(self.root, "plugins", "preflight_sdk").glob("*.py"):
            name = "__init__.pyi" if source.stem == "__init__" else source.name
            shutil.copyfile(source, Path(self._copies.name, name))
        build_data["force_include"][self._copies.name] = "preflight_sdk/offered/preflight_sdk"

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self._copies.cleanup()
