"""Seeded edits of sshd_config and its drop-ins, with this computer's OpenSSH and Debian 13's.

After any apply, sshd still starts. After an apply that exits with 0, sshd uses the settings of
``file_line``. An apply that is refused must have had a reason, which sshd confirms.
"""

import random
import shlex
import subprocess

import pytest

from tests.support.debian13 import Debian13, write_inventory
from tests.support.site import Site
from tests.support.sshd_config import PREFIX, needs_sshd, run_with_sshd
from tests.support.waiting import TIMEOUT_S

pytestmark = needs_sshd

# Each line is written as `sshd -T` prints it, apart from the keyword's letter case.
SETTINGS = [
    *(f"MaxSessions {number}" for number in (2, 3, 4)),
    *(f"X11Forwarding {value}" for value in ("yes", "no")),
    *(f"KbdInteractiveAuthentication {value}" for value in ("yes", "no")),
    *(f"AcceptEnv {name}" for name in ("ONE", "TWO")),
    "AuthenticationMethods publickey keyboard-interactive",
    "AuthenticationMethods keyboard-interactive",
]
# sshd rejects these, or does so in some versions, and `sshd -T -o` cannot judge them.
UNJUDGED = ["MaxSessions many", "NoSuchKeyword yes", "Subsystem sftp internal-sftp"]
NAMES = ["sshd_config", *(f"sshd_config.d/{name}" for name in ("10.conf", "50.conf", "x.txt"))]


class Machine:
    """Where ``prefix`` runs a command. Its configuration is in ``folder``, and serves no login."""

    def __init__(self, prefix, folder):
        self.prefix, self.folder = prefix, folder
        self.main = f"{folder}/sshd_config"
        self.run(f"mkdir -p {folder} && ssh-keygen -qt ed25519 -N '' -f {folder}/key")

    def run(self, script):
        command = [*self.prefix, "sh", "-ec", f"PATH=$PATH:/usr/sbin; {script}"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def reset(self, rng):
        include = f"Include {self.main}.d/*.conf"
        lines = [f"HostKey {self.folder}/key", "Subsystem sftp /sftp", rng.choice(SETTINGS[:7])]
        lines.insert(rng.randrange(4), rng.choice([include, include, "# no Include"]))
        lines += rng.choice([[], ["Match User kiosk", "  MaxSessions 9"]])
        self.run(
            f"rm -rf {self.main}.d && mkdir {self.main}.d\n"
            f"printf '%s\\n' {shlex.join(lines)} >{self.main}\n"
            f"echo {rng.choice(SETTINGS[:7])} >{self.main}.d/50.conf"
        )

    def settings(self):
        """Return what sshd uses. This fails unless sshd would start."""
        return self.run(f"sshd -t -f {self.main}; sshd -T -f {self.main}").lower().splitlines()


def random_task(rng, folder):
    """Return a task, and the lines that it asks for."""
    way = rng.choice(["line", "line", "loop", "block", "file"])
    path = f"{folder}/{rng.choice(NAMES[1:] if way == 'file' else NAMES)}"
    choices = [rng.choice(UNJUDGED if rng.random() < 0.15 else SETTINGS) for _ in range(3)]
    lines = list({line.split()[0]: line for line in choices}.values())
    text = "".join(f"{line}\n" for line in lines)
    if way == "file":
        return {"file": {"dest": path, "content": text}}, lines
    if way == "block":
        return {"file_line": {"path": path, "block": text}}, lines
    if way == "loop":
        return {"file_line": {"path": path, "line": "{{ item }}"}, "for_each": lines}, lines
    return {"file_line": {"path": path, "line": lines[0]}}, lines[:1]


def edit_at_random(machine, site, seed, rounds):
    rng, endings = random.Random(seed), set()
    for number in range(rounds):
        if number % 4 == 0:
            machine.reset(rng)
        task, lines = random_task(rng, machine.folder)
        site.playbook(task)
        before = machine.settings()
        code, output = run_with_sshd(site, "apply", "site.yml")
        used = machine.settings()
        ignored = [line for line in lines if line.lower() not in used]
        if "[sshd_config_rejected]" in output:
            assert (code, used) == (1, before), (task, output)
            endings.add("rejected")
        elif "[setting_without_effect]" in output:
            assert code == (0 if "file" in task else 1), (task, output)  # a whole file only warns
            assert ignored, (task, output)
            endings.add("ignored")
        else:
            assert code == 0, (task, output)
            assert set(ignored) <= set(UNJUDGED), (task, output)
            endings.add("used")
    assert endings == {"rejected", "ignored", "used"}


def test_with_the_sshd_of_debian_13(tmp_path):
    site = Site(tmp_path / "project")
    with Debian13(tmp_path / "lab") as lab:
        write_inventory(site.folder, lab=lab)
        # The login has no root privileges, and so cannot read /etc/ssh's keys.
        as_admin = ["setpriv", "--reuid=admin", "--regid=admin", "--init-groups"]
        edit_at_random(Machine([*lab.enter, *as_admin], "/home/admin/ssh"), site, 3, 60)


@pytest.mark.parametrize(("seed", "rounds"), [(1, 8), (2, 60)], ids=["short", "long"])
def test_with_the_sshd_of_this_computer(tmp_path, seed, rounds):
    edit_at_random(Machine(PREFIX, tmp_path / "ssh"), Site(tmp_path / "project"), seed, rounds)
