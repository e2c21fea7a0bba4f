"""Run Git in a temporary repository, without prompts and with an idle timeout."""

from __future__ import annotations

import os
import re
import tempfile
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from preflight.system import pipes
from preflight.system.process_groups import GroupLeader

IDLE_TIMEOUT_S = 60.0  # Git reports progress every second while data arrives

_POLL_S = 0.05  # poll for exit too: a persistent ssh master keeps stderr open
_CHUNK_BYTES = 65536
# A Git hook that starts us sets these for its own repository.
_HOOK_VARIABLES = ("GIT_INDEX_FILE", "GIT_PREFIX", "GIT_OBJECT_DIRECTORY", "GIT_NAMESPACE")
_SETTINGS = ("-c", "gc.auto=0", "-c", "maintenance.auto=false", "-c", "advice.detachedHead=false")
_URL_CREDENTIALS = re.compile(r"(?<=://)(?!git@)[^/\s@']+@")
_GENERIC_ERROR = "fatal: Could not read from remote repository."
_NO_PASSWORD = "terminal prompts disabled"


class GitError(Exception):
    """A Git command failed, or ``timed_out`` without output."""

    def __init__(self, message: str, *, timed_out: bool = False) -> None:
        super().__init__(message)
        self.timed_out = timed_out


class Git:
    """A new repository in ``folder``, with its work tree in ``files``."""

    def __init__(self, folder: Path, files: Path, progress: Callable[[str, bool], None]) -> None:
        self.folder = folder
        self.files = files
        self._progress = progress
        self.run("init", "--quiet")

    def objects(self, names: Sequence[str]) -> list[bytes]:
        """Return the contents of the named objects. Raises :class:`GitError`."""
        data = self.run("cat-file", "--batch", stdin="".join(f"{name}\n" for name in names))
        contents: list[bytes] = []
        offset = 0
        while offset < len(data):
            end = data.index(b"\n", offset)
            size = int(data[offset:end].rsplit(b" ", 1)[1])
            contents.append(data[end + 1 : end + 1 + size])
            offset = end + size + 2
        return contents

    def run(self, *args: str, stdin: str = "") -> bytes:
        """Run a command and return its stdout. Raises :class:`GitError`.

        Git cannot prompt, so passwords must come from a credential helper and keys from an agent.
        """
        inherited = {
            name: value for name, value in os.environ.items() if name not in _HOOK_VARIABLES
        }
        locations = {"GIT_DIR": str(self.folder), "GIT_WORK_TREE": str(self.files)}
        with tempfile.TemporaryFile() as out, tempfile.TemporaryFile() as input_file:
            input_file.write(stdin.encode())
            input_file.seek(0)
            try:
                process = GroupLeader(
                    ["git", *_SETTINGS, *args],
                    cwd=self.files,
                    env={**inherited, **locations, "GIT_TERMINAL_PROMPT": "0", "LC_ALL": "C"},
                    stdin=input_file,
                    stdout=out,
                )
            except FileNotFoundError as exc:
                raise GitError("git is not installed on the controller") from exc
            try:
                stderr = self._read_stderr(process)
            except BaseException:
                process.kill_group()  # includes ssh; safe because Git has not been reaped yet
                raise
            finally:
                process.wait()
            if process.returncode:
                raise GitError(
                    _error_message(stderr) or f"git {args[0]} exited with {process.returncode}"
                )
            out.seek(0)
            return out.read()

    def _read_stderr(self, process: GroupLeader) -> list[str]:
        """Collect stderr until the command exits, reporting progress. Raises :class:`GitError`."""
        assert process.stderr is not None
        lines: list[str] = []
        rest = b""
        last_output = time.monotonic()
        pipe = process.stderr.fileno()
        pipes.register(pipe)
        try:
            while True:
                has_exited = process.has_exited()
                if has_exited:
                    pipes.wait_buffered([pipe])
                if pipes.wait([pipe], [], 0 if has_exited else _POLL_S):
                    chunk = pipes.read(pipe, _CHUNK_BYTES)
                    if not chunk:
                        break
                    last_output = time.monotonic()
                    *complete, rest = re.split(rb"[\r\n]+", rest + chunk)
                    for line in complete:
                        lines.append(_URL_CREDENTIALS.sub("", line.decode(errors="replace")))
                        if "%" in lines[-1]:
                            self._progress(lines[-1], False)
                elif has_exited:
                    break
                elif time.monotonic() - last_output > IDLE_TIMEOUT_S:
                    raise GitError(f"no response for {IDLE_TIMEOUT_S:g} s", timed_out=True)
        finally:
            pipes.close(process.stderr)
        return lines


def _error_message(lines: Sequence[str]) -> str:
    """Return Git's last error, or the ssh error behind its generic message."""
    reason = ""
    for previous, line in zip(["", *lines], lines, strict=False):
        if line.startswith(("fatal: ", "error: ", "remote: error: ")):
            reason = previous if line == _GENERIC_ERROR and previous else line.partition(": ")[2]
    if _NO_PASSWORD in reason:
        reason = "the server requires a password: configure a Git credential helper"
    return reason or (lines[-1] if lines else "")
