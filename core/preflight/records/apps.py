"""What each target last said about its apps, for the console to show without contacting it."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Annotated

import msgspec

from preflight.system.atomic import atomic_write
from preflight.system.locks import file_lock
from preflight.system.paths import ensure_private_directory


class App(msgspec.Struct, kw_only=True):
    """An entry of ``preflight-app status --json``. ``log`` is a path as ``fetch`` takes it."""

    name: Annotated[str, msgspec.Meta(pattern=r"\A[\w-]+\Z")]
    state: str
    build: str | None = None
    uptime_s: int | None = None
    crashes: int = 0
    log: str = ""
    is_declared: bool = False  # the playbook has stopped it

    @property
    def is_fine(self) -> bool:
        return self.state == "healthy" or self.is_declared


class AppList(msgspec.Struct, kw_only=True):
    """A target's answer, or the ``error`` in its place. Root calls the launcher by ``program``.

    After an error, ``earlier`` is the last answer that had apps.
    """

    asked_at: str
    apps: list[App] = []
    program: str = "preflight-app"
    error: str = ""
    earlier: AppList | None = None

    @property
    def main_app(self) -> App | None:
        """The first app that is not fine, or else the first."""
        return min(self.apps, key=lambda app: app.is_fine, default=None)


def apps_path(project: Path) -> Path:
    return project / ".preflight" / "apps" / "apps.json"


def read_apps(project: Path) -> dict[str, AppList]:
    """Return the answers by target. A missing or damaged file counts as empty."""
    try:
        return msgspec.json.decode(apps_path(project).read_bytes(), type=dict[str, AppList])
    except (OSError, msgspec.DecodeError, UnicodeDecodeError):
        return {}


def save_apps(project: Path, answers: Mapping[str, AppList]) -> None:
    """Replace the answers of some targets."""
    path = apps_path(project)
    ensure_private_directory(path.parent)
    with file_lock(path.parent):
        stored = read_apps(project)
        for name, answer in answers.items():
            earlier = stored.get(name) if answer.error else None
            if earlier and not earlier.apps:
                earlier = earlier.earlier
            stored[name] = msgspec.structs.replace(answer, earlier=earlier)
        atomic_write(path, msgspec.json.encode(stored))
