"""Two equal Debian 13 machines: plain ``ansible-playbook`` changes one, and preflight the other.

Each twin has its own copy of ``tests/e2e/ansible/twin_project``, whose inventory calls the machine
``pc``. The login is ``admin``, whose sudo asks for a password.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import NamedTuple

import yaml

from tests.support.command import environment
from tests.support.debian13 import TIMEOUT_S, Debian13
from tests.support.example import store_secrets
from tests.support.labs import require_lab
from tests.support.preloaded import HEADLESS, ROOT

SUDO_PASSWORD = "sudo-of-the-twins"
TOKEN = "token-in-a-vault-file"
PIN = "pin-in-a-vault-value"
SIGNING_KEY = "key-in-an-encrypted-file"

_ASK_FOR_SUDO_PASSWORD = f"""
usermod --password "$(perl -e 'print crypt "{SUDO_PASSWORD}", q($6$twins$)')" admin
echo 'admin ALL=(ALL) ALL' >/etc/sudoers.d/admin
"""

_OFFER_VENDOR_PACKAGE = """
mkdir -p /run/vendor/DEBIAN /srv/vendor
cd /srv/vendor
printf '%s\\n' 'Package: vendor-player' 'Version: 1' 'Architecture: all' 'Maintainer: lab' \\
  'Description: none' | tee Packages >/run/vendor/DEBIAN/control
dpkg-deb --build /run/vendor player.deb
printf '%s\\n' 'Filename: ./player.deb' "Size: $(stat -c %s player.deb)" \\
  "SHA256: $(sha256sum <player.deb | cut -d' ' -f1)" >>Packages
dpkg --install /run/debs/*.deb
"""

# The twins differ in their IDs and keys, and each tool has folders of its own on the machine.
# The first comments of a crontab have the time of its installation.
_LIST_EFFECTS = """
find /etc /home /opt /root /tmp /usr/local /var/spool /var/tmp \\
  \\( -name machine-id -o -name authorized_keys -o -name .ansible \\
  -o -path /home/admin/.local -o -path '/tmp/preflight-empty-*' \\) -prune \\
  -o -printf '%p %y %m %u:%g %l\\n' -type f ! -path '*/crontabs/*' -exec sha256sum {} +
cat /var/spool/cron/crontabs/* ~admin/environments 2>/dev/null | grep -v '^# (' || true
dpkg-query --show
ss --listening --tcp --numeric --no-header | awk '{ print "listens on", $4 }'
"""


class Run(NamedTuple):
    """What a tool has reported. ``changed`` has the names of the Ansible tasks that changed."""

    has_failed: bool
    changed: list[str]
    output: str


class Twin:
    """A machine, and a project for it. ``version`` is a folder of the lab "ansible"."""

    def __init__(self, machine: Debian13, folder: Path, version: str) -> None:
        self.machine = machine
        self.project = folder / "project"
        self._programs = require_lab("ansible") / version / "bin"
        self.env = environment(
            folder,
            PATH=f"{self._programs}{os.pathsep}{os.environ['PATH']}",
            LANG="C.UTF-8",
            PYTHONWARNINGS="",
            PYTHONPYCACHEPREFIX=str(ROOT / "build" / "twins-bytecode"),
            CURATOR="Curated by Kim",
        )
        machine.run(_ASK_FOR_SUDO_PASSWORD)
        shutil.copytree(ROOT / "tests/e2e/ansible/twin_project", self.project)
        (folder / "vault-password").write_text("open sesame\n")
        self.write(
            "hosts.ini",
            f"[exhibits]\npc ansible_host=127.0.0.1 ansible_port={machine.port} ansible_user=admin "
            f"ansible_ssh_private_key_file={machine.key}\n[offices]\n",
        )

    def write(self, name: str, content: object) -> None:
        """Write a file of the project, from a string or else as YAML."""
        path = self.project / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content if isinstance(content, str) else yaml.safe_dump(content))

    def encrypt(self, *texts: str) -> list[str]:
        """Encrypt each of the texts with Ansible Vault."""
        files = [self.project.parent / f"encrypted-{number}" for number in range(len(texts))]
        for file, text in zip(files, texts, strict=True):
            file.write_text(text)
        done = self._run(self._programs / "ansible-vault", "encrypt", *files)
        assert done.returncode == 0, done.stdout
        return [file.read_text() for file in files]

    def prepare_apt(self) -> None:
        """Install Python's bindings for apt, and create a vendor's repository in /srv/vendor."""
        shutil.copytree(require_lab("ansible") / "debs", self.machine.root / "run/debs")
        self.machine.run(_OFFER_VENDOR_PACKAGE)

    def effects(self) -> set[str]:
        """Describe the machine's files, packages and ports, and the files that were fetched."""
        fetched = (path for path in self.project.glob("fetched/**/*") if path.is_file())
        return {
            *self.machine.run(_LIST_EFFECTS).splitlines(),
            *(f"{path.relative_to(self.project)}: {path.read_text()}" for path in fetched),
        }

    def run_plain_ansible(self, *flags: str) -> Run:
        """Run ``museum.yml``."""
        # The name of a shared connection's socket must be short, so it is relative.
        ssh_options = (
            "-F /dev/null -o UserKnownHostsFile=/dev/null -o ControlMaster=auto "
            "-o ControlPersist=60 -o ControlPath=ssh-socket"
        )
        self.env.update(ANSIBLE_SSH_ARGS=ssh_options, ANSIBLE_HOST_KEY_CHECKING="0")
        done = self._run(
            self._programs / "ansible-playbook", "-i", "hosts.ini", "museum.yml", *flags
        )
        sections = re.findall(
            r"(?ms)^(?:TASK|RUNNING HANDLER) \[([^\n]*)\] \*+$(.*?)(?=^[A-Z ]+ \[|\Z)", done.stdout
        )
        changed = [name for name, results in sections if "\nchanged: " in results]
        return Run(done.returncode != 0, changed, done.stdout)

    def set_up_preflight(self, params: dict[str, object]) -> None:
        """Add what the Ansible project needs to run one task of the plugin with these params."""
        secrets = store_secrets(self.project, {"sudo": SUDO_PASSWORD})
        inventory = {"hosts_file": "hosts.ini", "vars_dir": [".", "preflight-vars"]}
        self.write("preflight.yml", {"inventory": inventory, "secrets": secrets})
        self.write("preflight-vars/group_vars/all.yml", {"become_password": "secret:sudo"})
        self.write("site.yml", {"tasks": [{"become": True, "module": "ansible", "params": params}]})

    def preflight(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return self._run(HEADLESS, *arguments)

    def run_preflight(self) -> Run:
        done = self.preflight("apply", "site.yml", "--output", "json")
        events = [json.loads(line) for line in done.stdout.split("\n") if line.startswith("{")]
        batches = (event["lines"] for event in events if event["type"] == "task_output")
        live_output = "\n".join(line["text"] for batch in batches for line in batch)
        changed = re.findall(r"(?m)^TASK (.*)\n(?:  item .*\n)*  changed$", live_output)
        statuses = [event["status"] for event in events if event["type"] == "task_finished"]
        expected = "failed" if done.returncode else "changed" if changed else "ok"
        assert statuses == [expected], done.stdout
        return Run(done.returncode != 0, changed, done.stdout)

    def _run(self, *command: str | Path) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            command,
            cwd=self.project,
            env=self.env,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=TIMEOUT_S,
        )
