"""However a playbook reaches a machine, the result is that of a plain local apply."""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path
from random import Random

import pytest
import yaml

from tests.support.command import Outcome, preflight
from tests.support.ordinary_playbooks import (
    generate_tasks,
    snapshot,
    write_machine,
    write_sources,
)
from tests.support.ssh_fixtures import servers

__all__ = ["servers"]

SEEDS = range(int(os.environ.get("PREFLIGHT_TEST_INPUTS", "8")))


@dataclass
class Site:
    """A project with one generated playbook, and machines that all start out the same."""

    folder: Path
    seed: int

    def __post_init__(self) -> None:
        # The gate fails while the file `closed` exists, and is otherwise a command like any other.
        self.closed = self.folder / "closed"
        gate = {"name": "gate", "shell": {"cmd": "test", "args": ["!", "-e", str(self.closed)]}}
        self.tasks = generate_tasks(self.seed)
        self.tasks.insert(Random(self.seed).randint(1, len(self.tasks)), gate)
        self.playbook = yaml.safe_dump({"vars": {"volume": 8}, "tasks": self.tasks})
        (self.folder / "site.yml").write_text(self.playbook)
        write_sources(self.folder)
        self.use_machines("plain")
        self.succeed("apply", "site.yml")
        self.expected = snapshot(self.root("plain"))

    def root(self, name: str) -> Path:
        return self.folder / "machines" / name

    def use_machines(self, *names: str, **connection: object) -> None:
        """Create fresh machines, and make them the whole inventory."""
        self.names = names
        hosts = []
        for name in names:
            write_machine(self.root(name), self.seed)
            variables = {"root": str(self.root(name))}
            hosts.append({"name": name, "transport": "local", "vars": variables, **connection})
        (self.folder / "preflight.yml").write_text(yaml.safe_dump({"inventory": {"hosts": hosts}}))

    def run(self, *args: str) -> Outcome:
        return preflight(self.folder, *args)

    def succeed(self, *args: str) -> None:
        done = self.run(*args)
        assert done.code == 0, self.playbook + done.out + done.err

    def assert_like_plain_apply(self) -> None:
        for name in self.names:
            assert snapshot(self.root(name)) == self.expected, self.playbook


@pytest.fixture(params=SEEDS)
def site(request: pytest.FixtureRequest, tmp_path: Path) -> Site:
    return Site(tmp_path, request.param)


@pytest.mark.full_except("1")
def test_from_a_bundle(site: Site) -> None:
    site.use_machines("offline")
    site.succeed("stage", "site.yml", "--bundle-output-dir", "stick")
    (bundle,) = (site.folder / "stick").glob("*.zip")
    (site.folder / "files").rename(site.folder / "left-at-home")
    site.succeed("apply", "--bundle", str(bundle), "-t", "offline")
    site.assert_like_plain_apply()
