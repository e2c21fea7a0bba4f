"""The demo fleet: local kiosks with a slow line, a broken plugin and a missing film."""

from __future__ import annotations

import shlex
import shutil
import sys
from importlib.util import find_spec
from pathlib import Path

from preflight.errors import ConfigError
from preflight.history.past_runs import project_runs
from preflight.run.link.protocol import is_listening
from preflight_tui.demo import download, launcher

NEW_FILM, _OLD_FILM = "films/dinosaurs.png", "films/collection.png"
_SOURCE = Path(__file__).parent / "museum"
_KIOSK_FILES = {"sound.conf": "volume=40\n", "playlist.txt": f"{_OLD_FILM}\n"}


def live_run(folder: Path) -> Path | None:
    """Return the folder of a run of an earlier demo that is still going."""
    runs = project_runs(folder) if folder.is_dir() else []
    return next((run.folder for run in runs if is_listening(run.folder)), None)


def install(folder: Path) -> None:
    """Create the project, replacing that of an earlier demo unless one of its runs is still going.

    Raises :class:`ConfigError`.
    """
    if live_run(folder):
        return
    if find_spec("PIL") is None:  # as in a bundle
        raise ConfigError("the demo's fleet needs a full installation: try 'demo --no-ui'")
    try:
        shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(_SOURCE, folder, copy_function=shutil.copyfile)
        for plugin in (folder / "plugins").iterdir():
            plugin.chmod(0o755)
        _create_kiosks(folder / "kiosks", folder / "exhibits")
    except OSError as exc:
        reason = exc.strerror or "write failed"  # shutil.Error has no strerror
        message = f"cannot create the demo in {folder}: {reason}; set XDG_STATE_HOME to move it"
        raise ConfigError(message) from exc


def _create_kiosks(kiosks: Path, exhibits: Path) -> None:
    from preflight_tui.demo.exhibits import draw_black, draw_exhibits, draw_new_film  # Pillow

    exhibits.mkdir()
    draw_new_film().save(exhibits / "dinosaurs.png")
    for kiosk, picture in draw_exhibits().items():
        (kiosks / kiosk / "films").mkdir(parents=True)
        picture.save(kiosks / kiosk / _OLD_FILM)
        for name, text in _KIOSK_FILES.items():
            (kiosks / kiosk / name).write_text(text, "utf-8", newline="\n")
        programs = kiosks / kiosk / "bin"
        programs.mkdir()
        _write_program(programs / "preflight-app", launcher.__file__, f"kiosks/{kiosk}")
        _write_program(programs / "download-film", download.__file__)
        launcher.Player(kiosks / kiosk).install()
    draw_black().save(kiosks / "black.png")


def _write_program(program: Path, script: str, *arguments: str) -> None:
    """Write a command that runs a script with our own Python."""
    command = [sys.executable, "-I", "-S", script, *arguments]
    if sys.platform == "win32":
        line = " ".join(f'"{word}"' for word in command).replace("%", "%%")
        program = program.with_suffix(".cmd")
        text = f"@chcp 65001 >nul\n@{line} %*\n"  # the paths are UTF-8
    else:
        text = f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n'
    program.write_text(text, "utf-8")
    program.chmod(0o755)


def unplug_projectors(folder: Path) -> None:
    """Keep the projectors' plugin from starting."""
    text = "Delete this file to plug the projectors in again.\n"
    (folder / "kiosks" / "unplugged").write_text(text, "utf-8", newline="\n")
