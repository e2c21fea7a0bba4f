"""A directory with each target's latest screenshot, an index and an HTML contact sheet.

A playbook may compare the screen with a picture that ``preflight screenshot`` saved here, so only
that command replaces it. Automatic captures, by checks and the wall, go into ``latest/``.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable
from datetime import UTC, datetime
from pathlib import Path

import msgspec

from preflight.errors import ConfigError, Reason
from preflight.records import sheet
from preflight.system.atomic import atomic_write
from preflight.system.locks import file_lock
from preflight.system.paths import ensure_private_directory, make_private_directory

_TONES: dict[str, sheet.Tone] = {"ok": "good", "flat": "doubtful", "failed": "bad"}


def _now() -> str:
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def _version(path: Path) -> int:
    try:
        stat = path.stat()
    except OSError:
        return 0
    return hash((stat.st_mtime_ns, stat.st_ino, stat.st_size))


class Screenshot(msgspec.Struct, frozen=True, kw_only=True):
    """The outcome of one capture. ``flat_colour`` is ``#rrggbb`` for a blank screen."""

    target: str
    taken_at: str = msgspec.field(default_factory=_now)
    width: int = 0
    height: int = 0
    flat_colour: str = ""
    error: str = ""
    reason: str = ""  # the error's code

    @property
    def is_blocked(self) -> bool:
        """Whether antivirus software prevented the capture."""
        return self.reason == Reason.ANTIVIRUS

    @property
    def status(self) -> str:
        """``ok``, ``flat`` or ``failed``."""
        if self.error:
            return "failed"
        return "flat" if self.flat_colour else "ok"

    @property
    def summary(self) -> str:
        """The error, the flat colour or the size."""
        if self.flat_colour:
            return f"flat colour {self.flat_colour}"
        return self.error or f"{self.width}x{self.height}"


class Gallery:
    """The screenshots in one directory."""

    def __init__(self, folder: Path, *, is_automatic: bool = False) -> None:
        self._is_automatic = is_automatic
        self.folder = folder
        self.sheet = folder / "index.html"
        self._index = folder / "screenshots.json"
        self._written: dict[str, int] = {}  # the version of each target's picture from ``add``

    @classmethod
    def of_project(cls, project: Path, *, is_automatic: bool = False) -> Gallery:
        """Return a project's default gallery."""
        return cls(project / ".preflight" / "screenshots", is_automatic=is_automatic)

    def create(self) -> None:
        """Create the directory. Raises :class:`ConfigError` if it holds unrelated files."""
        make_private_directory(self.folder)
        if any(self.folder.iterdir()) and not self._index.exists():
            raise ConfigError(
                f"{self.folder} contains other files: choose a new or empty directory"
            )
        self._index.touch(mode=0o600)
        ensure_private_directory(self.folder)

    def image_path(self, target: str) -> Path:
        """Return the PNG file of a target's newest capture."""
        saved, automatic = self._image_paths(target)
        return automatic if automatic.exists() else saved

    def _image_paths(self, target: str) -> tuple[Path, Path]:
        """Return the saved and the automatic picture, named uniquely on any file system."""
        stem = re.sub(r"[^a-z0-9_.-]|^\.", "_", target.lower())[:100]
        if stem != target:
            stem += "~" + hashlib.sha256(target.encode()).hexdigest()[:8]
        return self.folder / f"{stem}.png", self.folder / "latest" / f"{stem}.png"

    def version(self) -> int:
        """Return a number that changes with each capture."""
        return _version(self._index)

    def read(self) -> dict[str, Screenshot]:
        """Return the latest captures by target. A missing or damaged index counts as empty."""
        try:
            shots = msgspec.json.decode(self._index.read_bytes(), type=list[Screenshot])
        except (OSError, msgspec.DecodeError, UnicodeDecodeError):
            return {}
        return {shot.target: shot for shot in shots}

    def add(self, shot: Screenshot, png: bytes) -> None:
        """Replace a target's entry. A failure removes the old image, which would mislead."""
        saved, automatic = self._image_paths(shot.target)
        path = automatic if self._is_automatic else saved
        with file_lock(self.folder):
            if shot.error:
                path.unlink(missing_ok=True)
            else:
                make_private_directory(path.parent)
                atomic_write(path, png)
                self._written[shot.target] = _version(path)
            if not self._is_automatic:
                automatic.unlink(missing_ok=True)
            self._write_entry(shot)

    def renew(self, shot: Screenshot) -> Screenshot | None:
        """Give the picture that was last added the present time. None if it has been replaced."""
        with file_lock(self.folder):
            if _version(self.image_path(shot.target)) != self._written.get(shot.target):
                return None
            shot = msgspec.structs.replace(shot, taken_at=_now())
            self._write_entry(shot)
            return shot

    def _write_entry(self, shot: Screenshot) -> None:
        shots = list((self.read() | {shot.target: shot}).values())
        atomic_write(self._index, msgspec.json.encode(shots))
        atomic_write(self.sheet, self._render_sheet(shots))

    def _render_sheet(self, shots: Iterable[Screenshot]) -> bytes:
        ordered = sorted(shots, key=lambda shot: (shot.status == "ok", shot.target))
        return sheet.page("Screens", sheet.grid(map(self._card, ordered)))

    def _card(self, shot: Screenshot) -> str:
        file = self.image_path(shot.target).relative_to(self.folder).as_posix()
        link = f'<a href="{file}">{sheet.image(file, shot.target)}</a>'
        return sheet.card(
            name=shot.target,
            tone=_TONES[shot.status],
            word="" if shot.status == "ok" else shot.status,  # "ok" would pass for its health
            detail=shot.summary,
            screen_html="No screenshot" if shot.error else link,
            time_html=f"<time>{sheet.escape(shot.taken_at)}</time>",
        )
