"""Everything that the console needs to display one run."""

from __future__ import annotations

import time
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import NamedTuple

from preflight.errors import ConfigError
from preflight.modules import BUILTINS
from preflight.records.run_folders import RECORD_NAME
from preflight.request import load_request
from preflight.system.clocks import monotonic_s
from preflight_tui.console.feed.bridge import Bridge
from preflight_tui.console.feed.feeds import FileFeed, FileRecord, LinkFeed, PacedFeed
from preflight_tui.console.feed.history import partly_retried_run, typical_duration_s
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.sanitize import plain

_PRELOAD_BYTES = 2 * 1024 * 1024


class RunSource(NamedTuple):
    """A run's events, and the questions that only its folder can answer."""

    bridge: Bridge
    retry_error: Callable[[], str] = lambda: ""
    estimate_duration: Callable[[], float] = lambda: 0.0
    partly_retried_run: Callable[[], str] = lambda: ""


def open_folder(folder: Path, speed: float = 0.0, *, preload: bool = False) -> RunSource:
    """Open a live run, or a past one, which a ``speed`` replays at that multiple of its pace.

    ``preload`` reads the start of a past run at once, so that a small one is painted only once.
    """
    path = folder / RECORD_NAME
    link = LinkFeed(folder)
    past = PacedFeed(path, speed) if speed else FileFeed(path)
    if link.live:
        clock = EngineClock(monotonic_s, time.time())
    else:  # time also passes between the events of a replay
        clock = EngineClock((lambda: time.monotonic() * speed) if speed else None)
    store = Store(clock, builtins=frozenset(BUILTINS))
    if preload and not link.live:
        store.feed_all(past.take_start(_PRELOAD_BYTES))
    return RunSource(
        Bridge(store, link if link.live else past, FileRecord(path)),
        lambda: plain(request_error(folder)),
        lambda: typical_duration_s(folder) if link.live else 0.0,
        cache(lambda: partly_retried_run(folder)),
    )


def request_error(folder: Path) -> str:
    """Return the reason why the request of a run cannot be loaded, or "" if it can."""
    try:
        load_request(folder)
    except ConfigError as exc:
        return str(exc)
    return ""
