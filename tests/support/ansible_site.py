"""A project whose tasks use the plugin ``ansible``, with the isolated sshd as its machine.

To test with another version of Ansible, set ``PREFLIGHT_TEST_ANSIBLE`` to the folder that has its
``ansible-playbook``.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

import psutil
import pytest
import yaml

from tests.support.command import RunningCommand, environment
from tests.support.example import store_secrets
from tests.support.sshd import PASSWORD, Sshd
from tests.support.waiting import TIMEOUT_S, wait_until

PROGRAMS = Path(os.environ.get("PREFLIGHT_TEST_ANSIBLE") or Path(sys.executable).parent)
FIRST_TASK_S = 6 * TIMEOUT_S
"""How long Ansible may need to reach a task, since load stretches its start."""

_BYTECODE = Path(tempfile.gettempdir()) / f"preflight-tests-ansible-bytecode-{os.getuid()}"


class AnsibleSite:
    """The playbook is ``site.yml``. ``there`` is an empty folder that every account can write."""

    def __init__(self, folder: Path, server: Sshd, there: Path, temporary: Path) -> None:
        self.folder = folder / "project"
        self.outside = folder
        self.server = server
        self.there = there
        self.temporary = temporary
        self.config: dict[str, object] = {}
        self.env = {
            "PATH": f"{PROGRAMS}{os.pathsep}{os.environ['PATH']}",
            "LANG": "C.UTF-8",
            "PYTHONWARNINGS": "",
            "PYTHONPYCACHEPREFIX": str(_BYTECODE),
            "TMPDIR": str(temporary),
            "ANSIBLE_GATHERING": "explicit",
            "ANSIBLE_PYTHON_INTERPRETER": "/usr/bin/python3",
            "THERE": str(there),
            "OUTSIDE": str(folder),
        }
        self.machines("lobby")

    def machines(self, *names: str, account: str = "free", **fields: object) -> None:
        login = {
            "address": self.server.address,
            "port": self.server.port,
            "username": account,
            "private_key": str(self.server.key_file),
            "known_hosts_file": str(self.server.known_hosts()),
            **fields,
        }
        self.config["inventory"] = {"hosts": [{"name": name, **login} for name in names]}
        self.write("preflight.yml", self.config)

    def ansible_inventory(self, text: str) -> None:
        """Replace the inventory with an INI file, whose machines all log in to the server."""
        login = (
            f"ansible_host=127.0.0.1\nansible_port={self.server.port}\nansible_user=free\n"
            f"ansible_ssh_private_key_file={self.server.key_file}\n"
        )
        self.write("hosts.ini", f"{text}\n[all:vars]\n{login}")
        self.config["inventory"] = {"hosts_file": "hosts.ini", "vars_dir": "."}
        self.write("preflight.yml", self.config)

    def secrets(self, **values: str) -> None:
        self.config["secrets"] = store_secrets(self.folder, values)
        self.write("preflight.yml", self.config)

    def sudo_asks(self) -> None:
        """Log in to an account whose sudo wants a password, which the project has."""
        self.secrets(sudo=PASSWORD)
        self.machines("lobby", account="asks", vars={"become_password": "secret:sudo"})

    def write(self, name: str, content: object) -> Path:
        """Write text, or else YAML. In both, ``THERE`` stands for the folder on the machine."""
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        text = content if isinstance(content, str) else yaml.safe_dump(content, sort_keys=False)
        path.write_text(text.replace("THERE", str(self.there)))
        return path

    def task(
        self, *others: object, keys: dict[str, object] | None = None, **params: object
    ) -> None:
        """Write a playbook that begins with one task of the plugin."""
        task = {"name": "Bridge", "module": "ansible", "params": params, **(keys or {})}
        self.write("site.yml", {"tasks": [task, *others]})

    def role(self, *tasks: object, keys: dict[str, object] | None = None, **params: object) -> None:
        """Write the role ``web``, and a playbook that runs it."""
        self.write("roles/web/tasks/main.yml", list(tasks))
        self.task(keys=keys, roles=["web"], **params)

    def hidden_role(self, *tasks: object, **params: object) -> None:
        """Like :meth:`role`, with tasks that the scan before the run cannot find."""
        self.write("../hidden.yml", list(tasks))
        self.role({"include_tasks": "{{ lookup('env', 'OUTSIDE') }}/hidden.yml"}, **params)

    def vault(self, text: str) -> str:
        """Encrypt text with a password that the project's ``ansible.cfg`` names."""
        self.write("../vault-password", "open sesame\n")
        self.write(
            "ansible.cfg", f"[defaults]\nvault_password_file={self.outside}/vault-password\n"
        )
        done = subprocess.run(
            [PROGRAMS / "ansible-vault", "encrypt"],
            input=text,
            cwd=self.folder,
            env=environment(self.folder, **self.env),
            capture_output=True,
            text=True,
            check=True,
        )
        return done.stdout

    def run(self, *args: str, code: int = 0) -> str:
        """Run a command, assert its exit code, and return its output."""
        # Ansible is bound by the processor, so load stretches it beyond a command's usual limit.
        with RunningCommand(self.folder, args, env=self.env) as running:
            outcome = running.end()
        lines = f"{outcome.out}\n{outcome.err}".splitlines()
        told = [line for line in lines if not line.startswith(('{"type":"wire', '{"type":"plugin'))]
        assert outcome.code == code, "\n".join(told)
        return "\n".join(filter(None, (outcome.out, outcome.err)))

    def results(self, command: str = "apply", *flags: str, code: int = 0) -> list[dict]:
        """Run the playbook, and return the events of its finished tasks."""
        self.events = [
            json.loads(line)
            for line in self.run(command, "site.yml", "--output", "json", *flags, code=code).split(
                "\n"
            )
            if line.startswith("{")
        ]
        return [event for event in self.events if event["type"] == "task_finished"]

    def lines(self) -> list[str]:
        """Return the live output of the last call of :meth:`results`."""
        batches = (event["lines"] for event in self.events if event["type"] == "task_output")
        return [line["text"] for batch in batches for line in batch]

    def start(self, *flags: str) -> RunningCommand:
        return RunningCommand(self.folder, ["apply", "site.yml", *flags], events=True, env=self.env)

    def made(self) -> dict[str, str]:
        """Return the files in ``there``."""
        return {path.name: path.read_text() for path in self.there.iterdir() if path.is_file()}

    def wait_for_file(self, name: str) -> None:
        wait_until((self.there / name).exists, timeout_s=FIRST_TASK_S)

    def processes(self) -> list[psutil.Process]:
        """Return the running processes of this site's Ansible, with those of local tasks."""
        found = []
        for process in psutil.process_iter():
            with suppress(psutil.Error):
                if str(self.temporary) in process.environ().get("PREFLIGHT_ANSIBLE_SOCKET", ""):
                    found.append(process)
        return found


@pytest.fixture
def site(tmp_path, servers, folder):
    if not (PROGRAMS / "ansible-playbook").exists():
        pytest.skip("ansible-core is not installed")
    temporary = Path(tempfile.mkdtemp(dir="/tmp"))  # short enough for a socket
    yield AnsibleSite(tmp_path, servers.isolated(), folder, temporary)
    shutil.rmtree(temporary)
