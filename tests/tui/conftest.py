"""Fixtures shared by the console tests."""

from __future__ import annotations

import gc
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from textual.app import App

from preflight_tui.console import gc_scheduler
from preflight_tui.console.textual_adapter import AppAdapter
from tests.support.ssh_fixtures import servers
from tests.tui.harness import Opener, open_console

__all__ = ["servers"]


@pytest.fixture
def console() -> Opener:
    """Return a factory that opens a console on record lines."""
    return open_console


@pytest.fixture(autouse=True)
def _plain_environment(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / ".config"))  # the keys and the theme
    for name in ("NO_COLOR", "TEXTUAL_THEME", "TEXTUAL_ANIMATIONS"):
        monkeypatch.delenv(name, raising=False)
    for name in ("DISPLAY", "WAYLAND_DISPLAY", "TMUX"):  # spare the developer's clipboard
        monkeypatch.delenv(name, raising=False)
    if sys.platform != "linux":
        monkeypatch.setenv("SSH_CONNECTION", "127.0.0.1 1 127.0.0.1 22")


@pytest.fixture(autouse=True)
def _deterministic_timing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Disable timeouts that a stall could trip, and leave garbage collection to Python."""

    def notify(app, message, **options):
        App.notify(app, message, **options | {"timeout": 3600})

    monkeypatch.setattr(AppAdapter, "notify", notify)
    monkeypatch.setattr("preflight_tui.console.key_queue._HANDLE_TIMEOUT_S", 3600)
    monkeypatch.setattr(gc_scheduler, "collect_if_due", lambda _since_key_s: None)


@pytest.fixture(autouse=True)
def _rare_collections() -> Iterator[None]:
    """Collect garbage less often. At the default rate it takes a fifth of these tests' time."""
    default = gc.get_threshold()
    gc.set_threshold(100_000, 2)
    yield
    gc.set_threshold(*default)
