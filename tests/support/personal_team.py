"""A team whose members each log in with an account of their own, and then become root.

``base.yml`` writes the commit's number to the file ``first``, passes a gate, sends the Git-ignored
``dist``, and writes the number to ``last``. ``site.yml`` imports it, and also writes ``extra``.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from tests.support.sshd import Sshd, sshd
from tests.support.team import Team

LOGINS = {"ana": "free", "bob": "plain", "ci": "root"}
"""The account of each clone."""

_EXHIBIT = "/var/lib/exhibit"


class Content(NamedTuple):
    """What ``base.yml`` leaves on a machine."""

    first: str
    build: str
    last: str


class PersonalTeam(Team):
    """All machines are on at first. Each has its own homes and ``/var/lib``, and keeps them."""

    def __init__(self, folder: Path, keys: Sshd, names: Sequence[str]) -> None:
        super().__init__(folder, keys, names)
        self.machines = {name: self._new_machine(name) for name in names}
        self._builds = 0
        self._write_project(folder / "first")
        self.clones = {person: self.clone(person) for person in LOGINS}
        for clone in self.clones.values():
            self.build(clone)

    def _new_machine(self, name: str) -> Sshd:
        server = sshd(
            f"Port {self._ports[name]}",
            f"HostKey {self._keys.folder}/host_key",
            f"AuthorizedKeysFile {self._keys.folder}/authorized_keys",
            "SetEnv LANG=C",  # in place of XDG_STATE_HOME, with which nothing would be shared
        )
        machine = self.enter_context(server)
        machine.power_off()
        (machine.folder / "var-lib/exhibit").mkdir(parents=True)
        with (machine.folder / "etc/sudoers").open("a") as sudoers:
            sudoers.write("plain ALL=(ALL) NOPASSWD: ALL\n")
        machine.power_on()
        return machine

    def _write_project(self, clone: Path) -> None:
        config = json.loads((clone / "preflight.yml").read_text())
        for host in config["inventory"]["hosts"]:
            del host["username"]
        gate = (
            f'echo "$(cat {_EXHIBIT}/first)" >>{self.folder}/history-{{{{ target.name }}}}\n'
            f'while test -e "{self.folder}/gate-${{SUDO_USER:-root}}"; do sleep 0.05; done'
        )
        first, last, extra = (
            {"name": name.title(), "file": {"src": "page.txt", "dest": f"{_EXHIBIT}/{name}"}}
            for name in ("first", "last", "extra")
        )
        tasks = [
            first,
            {"name": "Gate", "shell": {"script": gate}, "changed_when": False},
            {"name": "Build", "sync": {"src": "dist", "dest": f"{_EXHIBIT}/dist"}},
            last,
        ]
        files = {
            "preflight.yml": config,
            "base.yml": {"become": True, "tasks": tasks},
            "site.yml": {"import": ["base.yml"], "become": True, "tasks": [extra]},
        }
        for name, content in files.items():
            (clone / name).write_text(json.dumps(content))
        (clone / ".gitignore").write_text(".preflight\nhome\ndist\n")
        self.commit(clone)

    def clone(self, name: str) -> Path:
        clone = super().clone(name)
        (clone / "home/.ssh").mkdir(parents=True)
        (clone / "home/.ssh/config").write_text(f"User {LOGINS.get(name, 'free')}\n")
        return clone

    def build(self, clone: Path) -> None:
        """Give a clone a build that no other has had."""
        self._builds += 1
        (clone / "dist").mkdir(exist_ok=True)
        (clone / "dist/index.html").write_text(f"build {self._builds}")

    def gate(self, clone: Path) -> Path:
        """Return the file that keeps the applies of a clone at the gate while it exists."""
        return self.folder / f"gate-{LOGINS[clone.name]}"

    def content_of(self, clone: Path) -> Content:
        version = (clone / "page.txt").read_text()
        return Content(version, (clone / "dist/index.html").read_text(), version)

    def content_on(self, name: str) -> Content:
        exhibit = self.machines[name].folder / "var-lib/exhibit"
        files = (exhibit / file for file in ("first", "dist/index.html", "last"))
        return Content(*(file.read_text() if file.exists() else "" for file in files))
