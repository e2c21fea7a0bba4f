"""The ``preflight-app`` of a simulated kiosk. Run as ``launcher.py FOLDER VERB [NAME]``.

It answers as the real launcher does, but its app is only files in the kiosk's folder, so no process
outlives the demo. It imports nothing of preflight, so that it starts quickly.
"""

from __future__ import annotations

import json
import sys
import time
from pathlib import Path

APP, _BUILD = "player", "1.4"
_CAUSE = "exit code 1"
_CRASHES = 3
_DAY_S = 86400


class Player:
    """The app of one kiosk. It shows the film in its playlist, and crashes if that is missing."""

    def __init__(self, kiosk: Path) -> None:
        self._kiosk = kiosk
        self._state = kiosk / f"{APP}.state"
        self._log = kiosk / f"{APP}.log"

    def install(self) -> None:
        """Leave the files of a player that was started three days ago."""
        self._start(time.time() - 3 * _DAY_S)
        for minutes in range(300, 0, -5):
            self._write_log(f"playing {self.film()}, 0 frames dropped", minutes * 60)

    def film(self) -> str:
        """Return the path in the playlist."""
        return (self._kiosk / "playlist.txt").read_text("utf-8").strip()

    def crash(self) -> None:
        """Leave the files of a player that keeps crashing."""
        for _ in range(_CRASHES):
            self._write_log(f"ERROR: {self.film()} is missing")
            self._write_log(f"preflight: {APP} ended with {_CAUSE}")
        self._enter("unhealthy", time.time())

    def status(self) -> dict[str, object]:
        """Return the app's entry in ``status --json``."""
        state, since = json.loads(self._state.read_bytes())
        age_s, has_crashed = max(0, int(time.time() - since)), state == "unhealthy"
        return {
            "name": APP,
            "state": state,
            "build": _BUILD,
            "uptime_s": age_s if state == "healthy" else None,
            "crashes": _CRASHES if has_crashed else 0,
            "last_crash_s_ago": age_s if has_crashed else None,
            "last_crash_cause": _CAUSE if has_crashed else None,
            "log": self._log.as_posix(),
        }

    def control(self, verb: str) -> str:
        """Carry out a verb and return its message, or exit with an error."""
        status = self.status()
        match verb, status["state"]:
            case "health" | "restart", "stopped":
                sys.exit(f"{APP} is stopped: run 'preflight-app start {APP}'")
            case "health", "unhealthy":
                sys.exit(f"{APP} has crashed {_CRASHES} times ({_CAUSE}): see {status['log']}")
            case "health", _:
                return f"{APP} has been running for {status['uptime_s']} s"
            case "stop", _:
                self._write_log("preflight: closed on request")
                self._enter("stopped", time.time())
                return f"stopped {APP}"
            case _, state:
                if verb != "start" or state == "stopped":
                    self._start(time.time())
                return f"{APP} is started"

    def _start(self, at: float) -> None:
        self._write_log(f"preflight: starting {APP} {_BUILD}", time.time() - at)
        if (self._kiosk / self.film()).is_file():
            self._enter("healthy", at)
        else:
            self.crash()

    def _enter(self, state: str, at: float) -> None:
        """Record the state. The screen is black unless the app is healthy."""
        shown = self.film() if state == "healthy" else "../black.png"
        _replace(self._kiosk / "screen.png", (self._kiosk / shown).read_bytes())
        _replace(self._state, json.dumps([state, at]).encode())

    def _write_log(self, line: str, ago_s: float = 0) -> None:
        stamp = time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(time.time() - ago_s))
        with self._log.open("a", encoding="utf-8") as log:
            log.write(f"{stamp} {line}\n")


def _replace(path: Path, content: bytes) -> None:
    """Write a file that the console may be reading."""
    new = path.with_suffix(".new")
    new.write_bytes(content)
    new.replace(path)


def answer(player: Player, arguments: list[str]) -> str:
    """Return the output of a command line, or exit with an error."""
    match arguments:
        case ["status", "--json"]:
            return json.dumps([player.status()])
        case ["status"]:
            row = "{name:8}{state:11}{crashes:<9}{build}".format_map(player.status())
            return f"APP     STATE      CRASHES  BUILD\n{row}"
        case ["start" | "start-afresh" | "stop" | "restart" | "health" as verb, name]:
            if name != APP:
                sys.exit(f"there is no app '{name}'; this machine has: {APP}")
            return player.control(verb)
        case ["health"]:
            return player.control("health")
        case _:
            sys.exit("usage: preflight-app start|stop|restart|health NAME, or status [--json]")


if __name__ == "__main__":
    sys.stdout.write(answer(Player(Path(sys.argv[1])), sys.argv[2:]) + "\n")
