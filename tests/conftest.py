"""Session-wide test setup."""

from __future__ import annotations

import gc
import os
import signal
import uuid

import pytest
from hypothesis import HealthCheck, settings
from hypothesis.strategies import text

from tests.support.isolation import isolate

pytest_plugins = ["tests.support.tiers", "tests.support.time_report"]

# The same examples each time, however busy the machine is.
settings.register_profile(
    "steady", derandomize=True, deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
settings.load_profile("steady")

# Without cached bytecode, each of hundreds of child processes would compile the project again.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)

# A shell ignores these signals in background jobs, and our child processes would inherit that.
for _name, _handler in (
    ("SIGINT", signal.default_int_handler),
    ("SIGQUIT", signal.SIG_DFL),
    ("SIGHUP", signal.SIG_DFL),
):
    _number = getattr(signal, _name, None)
    if _number and signal.getsignal(_number) is signal.SIG_IGN:
        signal.signal(_number, _handler)


def pytest_configure(config) -> None:
    # A false alarm: Hypothesis cannot see references from objects that gc.freeze() has frozen.
    config.addinivalue_line("filterwarnings", "ignore:It looks like `register_random` was passed")
    isolate()


def pytest_xdist_auto_num_workers() -> int | None:
    """Use two workers per core, since tests spend half their time waiting."""
    overridden = "PYTEST_XDIST_AUTO_NUM_WORKERS" in os.environ
    return None if overridden else (os.cpu_count() or 1) * 2


def pytest_xdist_setupnodes() -> None:
    """Build Hypothesis's Unicode cache once instead of in every worker."""
    text().validate()


def pytest_collectstart() -> None:
    """Pause garbage collection while test modules are imported."""
    gc.disable()


def pytest_deselected(items) -> None:
    """Do not fail a run over the snapshots of the tests that it leaves out.

    Syrupy takes the snapshot of a deselected variant for an unused one. ``test_snapshots.py`` has
    a test that finds the snapshots which really are unused.
    """
    if items:
        items[0].config.option.warn_unused_snapshots = True


def pytest_collection_finish() -> None:
    """Exclude the imported modules from future garbage collections."""
    gc.enable()
    gc.collect()
    gc.freeze()
    gc.set_threshold(10_000)  # as in a run of the command


@pytest.fixture(autouse=True)
def _own_state_folder(tmp_path_factory):
    """Keep the notes of local targets apart from those of other tests, and of the developer."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.getbasetemp() / uuid.uuid4().hex))
        yield


@pytest.fixture(autouse=True)
def _no_wait_for_unseen_writers():
    """Tests write large sources just before they apply, and no other computer adds to them."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("preflight.transfers.listed_files._ALWAYS_WATCHED_BYTES", float("inf"))
        yield
