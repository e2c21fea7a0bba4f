"""Clones of one project, and SSH machines that can be switched on and off.

The playbook copies ``page.txt``, which holds the number of its commit, to each machine.
"""

from __future__ import annotations

import json
import os
import socket
import subprocess
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

from tests.support.command import RunningCommand
from tests.support.git_server import AUTHOR
from tests.support.sshd import ACCOUNTS, Sshd, sshd

QUICK_RETRIES = """
from preflight.run.scheduling import offline_targets
offline_targets.FIRST_DELAY_S = offline_targets.MAX_DELAY_S = 0.3
"""
_FIRST_COMMIT_AT = 1_700_000_000


class Team(ExitStack):
    """All machines are off at first. The accounts of ``keys`` must be able to write to ``folder``.

    While the file ``hold-NAME`` exists, an apply stops on that machine after copying the page.
    The machine is unhealthy while ``broken-NAME`` exists. ``history-NAME`` lists its pages.
    """

    def __init__(self, folder: Path, keys: Sshd, names: Sequence[str]) -> None:
        super().__init__()
        self.folder, self.names, self._keys = folder, names, keys
        self.version = 0
        self._servers: dict[str, ExitStack] = {}
        self._running: dict[str, Sshd] = {}
        self._ports = {name: self._reserve_port() for name in names}
        login = {"address": "127.0.0.1", "username": keys.me, "private_key": str(keys.key_file)}
        hosts = [{"name": name, "port": port, **login} for name, port in self._ports.items()]
        name = "{{ target.name }}"
        page = f"{folder}/page-{name}"
        log = f'echo "$(cat {page})" >>{folder}/history-{name}'
        hold = f"while test -e {folder}/hold-{name}; do sleep 0.05; done"
        playbook = {
            "tasks": [
                {"name": "Page", "id": "page", "file": {"src": "page.txt", "dest": page}},
                {"name": "Log", "shell": {"script": log}, "on_change": ["page"]},
                {"name": "Hold", "shell": {"script": hold}, "changed_when": False},
            ],
            "health": [{"name": "Plays", "shell": {"script": f"! test -e {folder}/broken-{name}"}}],
        }
        self._git(folder, "init", "-q", "--bare", "-b", "main", "origin.git")
        first = self.clone("first")
        config = {"project": "team", "inventory": {"hosts": hosts}}
        (first / "preflight.yml").write_text(json.dumps(config))
        (first / "site.yml").write_text(json.dumps(playbook))
        (first / "other.yml").write_text("tasks: [{shell: {script: 'true'}}]")
        (first / ".gitignore").write_text(".preflight\nhome\n")
        self.commit(first)

    def _reserve_port(self) -> int:
        """The port refuses connections until a server listens on it."""
        holder = self.enter_context(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return holder.getsockname()[1]

    @property
    def online(self) -> list[str]:
        return sorted(self._servers)

    def switch_on(self, *names: str) -> None:
        for name in names:
            state = self.folder / f"state-{name}"
            state.mkdir(exist_ok=True)
            os.chown(state, ACCOUNTS[self._keys.me], -1)
            server = sshd(
                f"Port {self._ports[name]}",
                f"HostKey {self._keys.folder}/host_key",
                f"AuthorizedKeysFile {self._keys.folder}/authorized_keys",
                f"SetEnv XDG_STATE_HOME={state}",
            )
            self._servers[name] = self.enter_context(ExitStack())
            self._running[name] = self._servers[name].enter_context(server)

    def switch_off(self, name: str) -> None:
        self._servers.pop(name).close()

    def logins(self, name: str) -> int:
        """Return how many logins a machine has accepted since it was switched on."""
        return (self._running[name].folder / "sshd.log").read_text().count("Accepted publickey")

    def page(self, name: str) -> str:
        """Return what a machine shows, or "" if no apply has reached it."""
        page = self.folder / f"page-{name}"
        return page.read_text() if page.exists() else ""

    def history(self, name: str) -> list[int]:
        history = self.folder / f"history-{name}"
        return [*map(int, history.read_text().split())] if history.exists() else []

    def clone(self, name: str) -> Path:
        self._git(self.folder, "clone", "-q", "origin.git", name)
        return self.folder / name

    def pull(self, clone: Path) -> None:
        self._git(clone, "pull", "-q", "--ff-only")

    def commit(self, clone: Path) -> None:
        """Push the next version of the page."""
        if self.version:
            self.pull(clone)
        self.version += 1
        (clone / "page.txt").write_text(str(self.version))
        self._git(clone, "add", "--all")
        self._git(clone, "commit", "-q", "-m", f"Show page {self.version}")
        self._git(clone, "push", "-q", "-u", "origin", "HEAD:main")

    def start(self, clone: Path, *args: str, prelude: str = "") -> RunningCommand:
        """Start a command that prints events, as the user who has the clone's name."""
        user = {"USER": clone.name, "LOGNAME": clone.name}
        command = RunningCommand(
            clone, args, events=True, env=user, prelude=QUICK_RETRIES + prelude
        )
        return self.enter_context(command)

    def _git(self, folder: Path, *args: str) -> None:
        date = f"{_FIRST_COMMIT_AT + 60 * self.version} +0000"
        dates = {"GIT_AUTHOR_DATE": date, "GIT_COMMITTER_DATE": date}
        env = {"PATH": os.environ["PATH"], **AUTHOR, **dates}
        subprocess.run(["git", *args], cwd=folder, env=env, capture_output=True, check=True)
