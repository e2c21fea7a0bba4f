"""The project in which the examples of ``--help`` run, with the names that those examples use."""

import json
import os
import re
import shlex
import shutil
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.command import HEADLESS, Outcome, environment, preflight
from tests.support.site import Site, sh
from tests.support.waiting import TIMEOUT_S, wait_until
from tests.tui.terminal import tmux

GROUPS = {"lobby-1": ["lobby"], "lobby-2": ["lobby"], "shop": []}
_SHELL_SYNTAX = ("|", ">", "<", "$", "~/", "VISUAL=")


class ExampleProject(Site):
    """Three local targets, and a playbook that writes two files for each into ``out/``."""

    def __init__(self, folder):
        self.folder = folder
        (folder / "home").mkdir()
        programs = [str(folder / "bin"), str(Path(HEADLESS).parent), os.environ["PATH"]]
        self.env = environment(folder, PATH=os.pathsep.join(programs))
        self.inventory(transport="local", platform={"os": "linux", "arch": "amd64"})
        self.standard_playbook()

    def inventory(self, **fields):
        """Give every target these fields."""
        hosts = [{"name": name, "groups": groups, **fields} for name, groups in GROUPS.items()]
        inventory = {"vars": {"room": "hall"}, "groups": {"lobby": {}}, "hosts": hosts}
        self.write("preflight.yml", json.dumps({"inventory": inventory}, indent=2))

    def configure(self, **sections):
        config = json.loads(self.read("preflight.yml"))
        self.write("preflight.yml", json.dumps(config | sections, indent=2))

    def standard_playbook(self, *first_tasks):
        out = f"{self.folder}/out/{{{{ target.name }}}}"
        welcome = {"dest": f"{out}/welcome.txt", "content": "Hello"}
        self.playbook(
            *first_tasks,
            {"name": "Welcome", "tags": ["content"], "file": welcome},
            {"name": "Volume", "file": {"dest": f"{out}/volume.conf", "content": "70"}},
            name="Site",
            health=[{"name": "Works", **sh("true")}],
        )

    def written(self):
        """Return the files that the playbook has written, as ``TARGET/FILE``."""
        out = self.folder / "out"
        return {path.relative_to(out).as_posix() for path in out.glob("*/*")}

    def program(self, name, script):
        """Put a shell script on the ``PATH``."""
        self.write(f"bin/{name}", f"#!/bin/sh\n{script}\n").chmod(0o755)

    def type(self, line, *, code=0, shell="bash"):
        """Run a line as a shell would, assert its exit code, and return its output."""
        if any(syntax in line for syntax in _SHELL_SYNTAX):
            result = subprocess.run(
                [shell, "-c", line],
                cwd=self.folder,
                env=self.env,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=TIMEOUT_S,
                check=False,
            )
            outcome = Outcome(result.returncode, result.stdout, result.stderr)
        else:  # the fork server is cheaper
            outcome = preflight(self.folder, *arguments(line), env=self.env)
        assert outcome.code == code, outcome.out + outcome.err
        return outcome.out + outcome.err

    @contextmanager
    def console(self, line, *, code=0):
        """Run a line in a terminal. After the block, quit the console and assert its exit code."""
        if shutil.which("tmux") is None:
            pytest.skip("not installed: tmux")
        folders = dict.fromkeys(("XDG_STATE_HOME", "XDG_CACHE_HOME"), self.env["HOME"])
        variables = [f"{name}={value}" for name, value in (self.env | folders).items()]
        self.program("example", f"exec env {shlex.join(variables)} {line}")
        with tmux(self.folder) as terminal:
            terminal.start(["bin/example"])
            yield terminal

            def has_quit():  # a screen that is still opening ignores the key
                terminal.keys("q")
                return re.search(r"exit code \d", terminal.text)

            wait_until(has_quit, lambda: terminal.text, poll_s=0.2)
            terminal.sees(f"exit code {code}")


def arguments(line):
    """Return the arguments of a line that runs only ``preflight``."""
    program, *args = shlex.split(line)
    assert program == "preflight"
    return args
