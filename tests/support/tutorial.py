"""Follow the steps of docs/start/tutorial.md, and compare each command's output with the page."""

from __future__ import annotations

import re
import shlex
import shutil
from pathlib import Path

import yaml

from tests.support import pages
from tests.support.on_terminal import on_terminal

_ADDRESS = "192.0.2.10"


def write_block(folder: Path, block: str) -> None:
    """Put a block where its first line says: as a whole file, at its end, or next to a key."""
    name, _, place = block.splitlines()[0].removeprefix("# ").partition(", ")
    file = folder / name
    if place == "continued":
        block = file.read_text() + block
    elif place == 'below "hosts:"':
        block = file.read_text().replace("  hosts:\n", f"  hosts:\n{block}")
    elif place == 'above "tasks:"':
        block = file.read_text().replace("\ntasks:\n", f"\n{block}tasks:\n")
    file.write_text(block)


def finished_playbook() -> dict:
    blocks = pages.blocks("docs/start/tutorial.md", "yaml")
    return yaml.safe_load("".join(text for text in blocks if text.startswith("# site.yml")))


def assert_all_is_well(folder: Path) -> None:
    for command in (["status", "--exit-code"], ["watch"]):
        outcome = on_terminal(folder, *command)
        assert outcome.code == 0, outcome.out


class Tutorial:
    """A reader's folder, for a machine on 127.0.0.1."""

    def __init__(self, folder: Path, port: int, key: Path) -> None:
        self._folder, self._port = folder, port
        page = (pages.ROOT / "docs/start/tutorial.md").read_text("utf-8")
        self._sections = page.split("\n## ")
        (folder / "home/.ssh").mkdir(parents=True)
        shutil.copy(key, folder / "home/.ssh/id_ed25519")

    def follow(self, *steps: int) -> None:
        for step in steps:
            (section,) = (text for text in self._sections if text.startswith(f"{step}. "))
            if "`preflight init`" in section:
                assert on_terminal(self._folder, "init").code == 0
            for language, block in re.findall(r"^```(\w+)\n(.*?)^```", section, re.M | re.S):
                if language == "yaml":
                    self._add_to_file(block)
                else:
                    self._run(block)

    def _add_to_file(self, block: str) -> None:
        address = f"127.0.0.1, port: {self._port}, timeout: 5m"
        write_block(self._folder, block.replace(_ADDRESS, address))

    def _run(self, block: str) -> None:
        command, _, shown = block.removeprefix("$ preflight ").partition("\n")
        outcome = on_terminal(self._folder, *shlex.split(command))
        output = outcome.out.replace(f"127.0.0.1:{self._port}", _ADDRESS)
        assert re.fullmatch(pages.pattern_of(shown), output), output
        assert outcome.code == (1 if "! Unhealthy" in shown else 0), output
