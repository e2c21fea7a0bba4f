"""A configuration of sshd in a temporary folder, which this computer's sshd only reads."""

import os
import subprocess

import pytest

from tests.support import sshd as server
from tests.support.command import RunningCommand
from tests.support.waiting import TIMEOUT_S

_SKIP_REASON = server.accounts_skip_reason() if os.getuid() == 0 else server.sshd_skip_reason()
needs_sshd = pytest.mark.skipif(bool(_SKIP_REASON), reason=_SKIP_REASON)

# As root, sshd needs a folder in /run.
_PRIVATE_RUN = 'mount -t tmpfs -o mode=755 run /run && mkdir -m 755 /run/sshd && exec "$@"'
PREFIX = ["unshare", "--mount", "sh", "-c", _PRIVATE_RUN, "sh"] if os.getuid() == 0 else []


def output_of(*command):
    done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


def values(lines, keyword):
    return [line.split(" ", 1)[1] for line in lines if line.startswith(f"{keyword.lower()} ")]


def run_with_sshd(site, *args):
    """Run preflight where ``sshd -T`` works. Return its exit code, and its output as one line."""
    with RunningCommand(site.folder, args, before=PREFIX) as command:
        outcome = command.end()
    return outcome.code, " ".join(f"{outcome.out} {outcome.err}".split())


class Server:
    """A copy of sshd's configuration that includes its drop-ins."""

    def __init__(self, folder):
        self.path, self.key = folder / "sshd_config", folder / "key"
        self.drop_ins = folder / "sshd_config.d"
        self.drop_ins.mkdir(parents=True)
        self.include = f"Include {self.drop_ins}/*.conf\n"
        output_of("ssh-keygen", "-qt", "ed25519", "-N", "", "-f", self.key)

    def uses(self, keyword, user="other"):
        options = ["-f", self.path, "-h", self.key, "-C", f"user={user},host=pc,addr=127.0.0.1"]
        return values(output_of(*PREFIX, server.SSHD, "-T", *options), keyword)

    def edit(self, line, path=None, **params):
        return {"file_line": {"path": str(path or self.path), "line": line, **params}}

    def files(self):
        """Return the content and the mode of each file, by its name."""
        paths = [self.path, *self.drop_ins.iterdir()]
        return {path.name: (path.read_text(), path.lstat().st_mode) for path in paths}
