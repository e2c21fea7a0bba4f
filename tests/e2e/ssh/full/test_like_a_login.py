"""Every form of command starts as it does under the real ``ssh`` and ``sudo``, or in a shell.

The differences are those that ``docs/reference/limits.md`` lists.
"""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.command import HEADLESS, environment
from tests.support.fleet import inventory
from tests.support.ssh_fixtures import open_folder
from tests.support.sshd import Sshd, sudo_skip_reason
from tests.support.system_shell import SYSTEM_SHELLS, entering, server_with_shell
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")

PROBE = """\
#!/bin/sh
exec >"${0%/*}/seen/$1"
grep -E '^Sig(Blk|Ign)' /proc/self/status
env -u SUDO_COMMAND
echo "charmap: $(locale charmap)"
echo "umask: $(umask)"
cat /proc/self/limits
echo files: $(ls /proc/self/fd)
echo "input: $(cat)"
echo "folder: $(pwd -P)"
echo "account: $(id)"
"""
PLUGIN = """\
from preflight_sdk import ApplyResult, CheckResult, serve

class Command:
    name, version, supports_become = "command", "1.0.0", True
    def check(self, ctx, args, handle):
        return CheckResult(True)
    def apply(self, ctx, args, handle):
        handle.run_command(args["script"], check=True, stdin=args.get("stdin", ""))
        return ApplyResult()

serve(Command)
"""
OUR_VARIABLES = {"PREFLIGHT_OP", "PREFLIGHT_LEADER", "PREFLIGHT_SCRIPT"}
# Like SUDO_COMMAND, these describe the connection or the caller, and differ between two logins too.
INCIDENTAL_VARIABLES = {"SSH_CLIENT", "SSH_CONNECTION", "SHLVL", "_"}
# Unusual settings, so that a default cannot pass for an inherited value.
OPERATOR = 'umask 027; ulimit -S -n 777; cd "$0"; exec env --default-signal "$@"'
LOGIN = "umask 007; ulimit -S -n 888; export FROM_LOGIN=yes\n"


@pytest.fixture(scope="module", params=SYSTEM_SHELLS)
def server(request: pytest.FixtureRequest) -> Iterator[Sshd]:
    with server_with_shell(request.param, "SetEnv LC_ALL=C.UTF-8") as running:
        (running.home("free") / ".bashrc").write_text(LOGIN)
        yield running


def as_operator(server: Sshd, folder: Path, *command: str) -> None:
    """Run a command on the server's machine, which is thus the local target too."""
    done = subprocess.run(
        [*entering(server), "sh", "-c", OPERATOR, str(folder), *command],
        env=environment(folder, LC_ALL="C.UTF-8", FROM_OPERATOR="yes"),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=5 * TIMEOUT_S,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr


def ssh_command(server: Sshd) -> list[str]:
    options = ["-F", "/dev/null", "-i", str(server.key_file), "-p", str(server.port)]
    return ["ssh", *options, f"-oUserKnownHostsFile={server.known_hosts()}", "free@127.0.0.1"]


def tasks_for(probe: Path) -> dict[str, dict[str, object]]:
    long_comment = "#" * 100_000
    return {
        "cmd": {"shell": {"cmd": str(probe), "args": ["cmd"]}},
        "unless": {"shell": {"cmd": "false", "unless": [str(probe), "unless"]}},
        "script": {"shell": {"script": f"{probe} script"}},
        "long": {"shell": {"script": f"{probe} long\n{long_comment}"}},
        "creates": {
            "shell": {"script": f"{probe} creates", "creates": f"{probe.parent}/seen/creates"}
        },
        "bash": {"shell": {"script": f"#!/bin/bash\n{probe} bash"}},
        "sh-file": {"shell": {"script": f'#!/bin/sh\ntest -x "$0"\n{probe} sh-file'}},
        "plugin": {"module": "command", "params": {"script": f"{probe} plugin"}},
        "piped": {"module": "command", "params": {"script": f"cat; {probe} piped", "stdin": "a"}},
    }


def settings_in(file: Path) -> set[str]:
    ignored = OUR_VARIABLES | INCIDENTAL_VARIABLES
    return {line for line in file.read_text().splitlines() if line.split("=")[0] not in ignored}


@pytest.mark.parametrize(
    ("transport", "user"),
    [("ssh", ""), ("ssh", "root"), ("ssh", "plain"), ("local", ""), ("local", "plain")],
)
def test_command_gets_what_a_person_gets(server: Sshd, transport: str, user: str) -> None:
    with open_folder() as folder:
        probe, seen = folder / "probe", folder / "seen"
        plugin = folder / "plugins/preflight-plugin-command"
        for path, text in ((probe, PROBE), (plugin, f"#!{sys.executable}\n{PLUGIN}")):
            path.parent.mkdir(exist_ok=True)
            path.write_text(text)
            path.chmod(0o755)
        seen.mkdir()
        seen.chmod(0o777)
        hosts = inventory(server, ["a"])
        if transport == "local":
            hosts = {"inventory": {"hosts": [{"name": "a", "transport": "local"}]}}
        tasks = tasks_for(probe)
        become = {"become": {"user": user}} if user else {}
        (folder / "preflight.yml").write_text(json.dumps(hosts))
        (folder / "site.yml").write_text(json.dumps({**become, "tasks": [*tasks.values()]}))

        login = ssh_command(server) if transport == "ssh" else []
        sudo = ["sudo", "-u", user] if user else []
        as_operator(server, folder, *login, *sudo, str(probe), "person")
        as_operator(server, folder, HEADLESS, "apply", "site.yml")
        run = [HEADLESS, "exec", "-t", "a", *(["--become-user", user] if user else []), "--"]
        as_operator(server, folder, *run, str(probe), "exec")

        expected = settings_in(seen / "person")
        assert {"LC_ALL=C.UTF-8", "charmap: UTF-8", "files: 0 1 2 3"} <= expected
        differences = {form: settings_in(seen / form) ^ expected for form in (*tasks, "exec")}
        assert {form: lines for form, lines in differences.items() if lines} == {}
