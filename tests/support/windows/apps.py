"""The Windows launcher in Wine."""

import json
import re
import subprocess
from contextlib import contextmanager
from importlib.resources import files

import yaml

from tests.support.folders import write_tree
from tests.support.waiting import wait_until
from tests.support.wine import TIMEOUT_S, terminal

ACTIONS = files("preflight.builtin_actions")
ACTION = files("preflight.launchers") / "windows-launcher"


class WineApp:
    """The app "show", installed by hand, since Wine has no Task Scheduler or access rules.

    ``seconds`` shortens the launcher's times: ``Healthy=2`` sets ``$HealthySeconds``. Wine's
    desktop is always new, so the minute after the sign-in is off unless ``SignIn`` is given.
    """

    def __init__(self, wine, settings, **seconds):
        self.wine, self.dest = wine, wine.drive_c / "Show"
        self.folder = wine.drive_c / "Program Files/Preflight Apps/show"
        write_tree(self.folder, {"log/show.log": b""})
        (self.folder / "settings.json").write_text(json.dumps({"folder": "C:/Show", **settings}))
        script = (ACTION / "preflight-app.ps1").read_text()
        for name, value in ({"SignIn": 0} | seconds).items():
            script, found = re.subn(rf"(?m)^(\${name}Seconds) = \d+", rf"\1 = {value}", script)
            assert found, f"the launcher has no ${name}Seconds"
        (self.folder.parent / "preflight-app.ps1").write_text(script)
        command = yaml.safe_load((ACTION / "action.yml").read_text())["tasks"][1]["file"]["content"]
        command = command.replace("powershell.exe", "pwsh.exe")
        (wine.drive_c / "windows/preflight-app.cmd").write_text(command)

    @contextmanager
    def launcher(self):
        command = ["wine", "cmd", "/c", "preflight-app", "run", "show"]
        with (
            terminal() as (tty, self.screen, _),
            subprocess.Popen(command, env=self.wine.env, stdin=tty, stdout=tty, stderr=tty) as cmd,
        ):
            try:
                yield cmd
            finally:
                cmd.kill()

    def log(self):
        logs = sorted(self.folder.glob("log/show.log*"), reverse=True)
        return "".join(log.read_text(errors="replace") for log in logs)

    def wait_for(self, text, count=1):
        """Wait until the log has the text this often, or with ``None`` at all."""

        def is_logged():
            return text in self.log() if count is None else self.log().count(text) == count

        def context():
            return f"{self.log()[-3000:]}\n{self.screen}"

        wait_until(is_logged, context, TIMEOUT_S, poll_s=0.2)
