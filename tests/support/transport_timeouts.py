"""Fixtures that keep a stalled test machine from tripping the transports' timeouts."""

import pytest

from preflight.system.processes import Process

_STEP_S = 15.0
_STEP_TIMEOUTS = {
    "local.shell": ["_SIGNAL_S", "_KILL_SCRIPT_S", "KILL_S"],
    "posix.archive": ["_CLOSE_S"],
    "ssh.auth": ["_AGENT_S"],
    "ssh.connection": ["_KILL_S", "_LATE_OUTPUT_S"],
    "ssh.files": ["_CLEAN_S"],
    "ssh.handshake": ["_GREETING_S"],
    "ssh.session": ["_QUIT_S"],
    "ssh.shell": ["_CONTROL_READY_S", "_START_S", "_KILL_REPLY_S", "_FALLBACK_S", "_INQUIRY_S"],
    "ssh.target": ["_CLOSE_S"],
}


@pytest.fixture(autouse=True)
def long_timeouts(monkeypatch):
    """Extend the timeouts that expire only on a failure. A test of one shortens it again."""
    for module, names in _STEP_TIMEOUTS.items():
        for name in names:
            monkeypatch.setattr(f"preflight.targets.{module}.{name}", _STEP_S)
    monkeypatch.setattr("preflight.system.threads._CLEANUP_S", _STEP_S)
    for module in ("local.shell", "ssh.shell"):
        monkeypatch.setattr(f"preflight.targets.{module}._STOP_S", 4 * _STEP_S)


@pytest.fixture
def long_grace(monkeypatch):
    """Make the grace period after SIGTERM longer than the test's timeout."""
    monkeypatch.setitem(Process.stop.__kwdefaults__, "term_s", 55.0)
    monkeypatch.setattr("preflight.targets.posix.kill.TERM_S", 55.0)


@pytest.fixture
def whole_lines(monkeypatch):
    """Never emit an unterminated line, however long its writer pauses."""
    monkeypatch.setattr("preflight.scripting.lines.IDLE_POLL_S", 300.0)
