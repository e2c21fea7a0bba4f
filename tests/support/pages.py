"""Extract commands and files from the documentation, and run them in a sandbox."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from tests.support.command import Outcome
from tests.support.isolation import with_package_registry
from tests.support.preloaded import PreloadedProcess, start_server
from tests.support.pty_command import PtyCommand
from tests.support.waiting import TIMEOUT_S

ROOT = Path(__file__).parents[2]
PARTS = ("start", "guides", "reference", "plugins", "internals")
PAGES = [
    "README.md",
    "docs/README.md",
    *(
        f"docs/{part}/{page.name}"
        for part in PARTS
        for page in sorted((ROOT / "docs" / part).glob("*.md"))
    ),
]

_BLOCK = re.compile(r"^( *)```(\w*)(?: file=(\S+))?[^\n]*\n(.*?)^\1```", re.M | re.S)
_NAMED = re.compile(r"# (\w+\.yml)\b")
_IN_TEXT = re.compile(r"`((?:preflight|preflight-tui|uv|pip|python) [^`\n…]+)`")
_NEEDS_NO_SHELL = re.compile(r"preflight( [\w./=,:@-]+)+")
_INSTALLED_PYTHON = "/srv/you/.local/share/uv/tools/preflight-tui/bin/python"

# Gives the sandbox private copies of the folders that the pages use.
_ENTER = """\
set -e
echo "$4" >/proc/sys/kernel/hostname
mount --bind "$1" "$2/srv/clone"
for folder in media srv tmp; do mount --rbind "$2/$folder" "/$folder"; done
cd "$3"
shift 4
exec "$@"
"""


class DocumentedCommand(NamedTuple):
    """A documented command and the output shown below it."""

    command: str
    output: str


def files(page: str) -> Iterator[tuple[str, str]]:
    """Yield the name and content of each named file on a page."""
    for _, language, name, text in _BLOCK.findall((ROOT / page).read_text("utf-8")):
        named = _NAMED.match(text) if language == "yaml" else None
        if name or named:
            yield name or named[1], text


def blocks(page: str, language: str) -> list[str]:
    """Return the content of each code block in a language."""
    examples = _BLOCK.findall((ROOT / page).read_text("utf-8"))
    return [text for _, kind, _, text in examples if kind == language]


def commands(page: str) -> list[DocumentedCommand]:
    """Return a page's distinct commands in order, from code blocks and inline code."""
    text = (ROOT / page).read_text("utf-8")
    examples: dict[str, str] = {}
    for block in re.finditer(rf"{_BLOCK.pattern}|{_IN_TEXT.pattern}", text, re.M | re.S):
        _, language, _, lines, in_text = block.groups()
        if in_text:
            examples.setdefault(in_text.replace("\\|", "|"), "")  # tables escape pipes
        elif language == "sh":
            for line in lines.replace("\\\n", "").splitlines():
                examples[re.sub(r"\s+# .*|(?<= ) +", "", line.strip())] = ""
        elif language == "console":
            for part in re.split(r"^\$ ", lines, flags=re.M)[1:]:
                line, _, output = part.partition("\n")
                examples[re.sub(r"\s+# .*", "", line)] = output
    return [DocumentedCommand(*item) for item in examples.items()]


def pattern_of(output: str) -> str:
    """Return a regex for documented output. Times may differ, and a line ``…`` omits lines."""
    text = re.sub(r"\d\d:\d\d:[\d.]+|\d{8}-\d{6}-\w{4}| [\d.]+ ?m?s\b", "\0", output)
    return re.escape(text).replace("\0", ".*").replace(re.escape("…\n"), r"(?:.*\n)*?")


class Sandbox:
    """A namespace sandbox in which preflight-tui is installed as the README describes."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self.workdir = root / "srv/hall"
        self.hostname = "lobby"
        for folder in ("media/stick", "srv/clone", "srv/you/.local/bin", "srv/hall", "tmp"):
            (root / folder).mkdir(parents=True)
        self.env = {
            "HOME": "/srv/you",
            "PATH": "/srv/you/.local/bin:/usr/local/bin:/usr/bin:/bin",
            "LANG": "C.UTF-8",
            "TERM": "xterm-256color",
        }
        python = Path(sys.base_prefix) / "bin" / f"python3.{sys.version_info.minor}"
        (root / "srv/you/.local/bin/python3").symlink_to(python)

    def install(self, command: str) -> None:
        """Run the install command in the clone, with the pinned dependencies."""
        pinned = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["tool"]["uv"]
        constraints = self._root / "srv/constraints.txt"
        constraints.write_text("\n".join(pinned["constraint-dependencies"]), encoding="utf-8")
        cache = subprocess.check_output(["uv", "cache", "dir"], text=True).strip()
        env = {
            **os.environ,
            "HOME": "/srv/you",
            "UV_CACHE_DIR": cache,
            "UV_CONSTRAINT": "/srv/constraints.txt",
            "UV_LINK_MODE": "copy",
            "UV_PYTHON": str(Path("/srv/you/.local/bin/python3")),
        }
        enter = with_package_registry(self._enter(self._root / "srv/clone", command))
        result = subprocess.run(enter, env=env, capture_output=True, text=True, check=False)
        assert result.returncode == 0, result.stderr

    def _enter(self, folder: Path, command: str, *unshare_flags: str) -> list[str]:
        inside = Path("/") / folder.relative_to(self._root)
        enter = ["unshare", "--mount", "--uts", *unshare_flags, "sh", "-c", _ENTER, "sh"]
        places = [str(ROOT), str(self._root), str(inside), self.hostname]
        return [*enter, *places, "bash", "-c", command]

    def reset(self) -> None:
        """Empty the working directory and the other folders that commands write to."""
        for folder in (self.workdir, self._root / "tmp", self._root / "media/stick"):
            for entry in folder.iterdir():  # the folder itself is mounted for the fork server
                if entry.is_dir() and not entry.is_symlink():
                    shutil.rmtree(entry)
                else:
                    entry.unlink()
        (self.workdir / ".git").mkdir()  # where the search for preflight.yml ends

    def run(self, command: str, folder: Path | None = None) -> Outcome:
        """Run a shell command without network access."""
        if _NEEDS_NO_SHELL.fullmatch(command):
            return self._run_preloaded(shlex.split(command)[1:], folder or self.workdir)
        result = subprocess.run(
            self._enter(folder or self.workdir, command, "--net"),
            env=self.env,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            timeout=5 * TIMEOUT_S,  # a script starts many commands, and none is preloaded
            check=False,
        )
        return Outcome(result.returncode, result.stdout, result.stderr)

    @cached_property
    def _server(self) -> socket.socket:
        """A fork server of the sandbox's own installation."""
        python = self._enter(self._root / "srv/clone", f'exec {_INSTALLED_PYTHON} "$@"', "--net")
        return start_server([*python, "bash"], self.env)

    def _run_preloaded(self, args: list[str], folder: Path) -> Outcome:
        inside = Path("/") / folder.relative_to(self._root)
        first = f"import socket; socket.sethostname({self.hostname!r})"
        with PreloadedProcess(args, inside, self.env, first=first, server=self._server) as process:
            try:
                out, err = process.communicate(timeout=5 * TIMEOUT_S)
            except BaseException:
                process.kill()
                raise
            return Outcome(process.wait(), out.decode(), err.decode())

    def start_interactive(self, command: str) -> PtyCommand:
        """Start an interactive command on a pseudo-terminal."""
        return PtyCommand(self.workdir, self._enter(self.workdir, command, "--net"), self.env)


def sandbox_skip_reason() -> str:
    """Return why the sandbox is unavailable, or an empty string."""
    if not (shutil.which("unshare") and shutil.which("uv")):
        return "unshare or uv is not installed"
    probe = subprocess.run(
        ["unshare", "--mount", "--uts", "--net", "true"], capture_output=True, check=False
    )
    return "" if probe.returncode == 0 else "namespaces are not allowed here"
