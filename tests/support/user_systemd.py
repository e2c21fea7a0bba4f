"""Run units under a real ``systemd --user``, which needs no boot. This needs root.

The manager has its own processes, ``/run`` and control group, and knows only the given units.
It shares the test's files and network.
"""

import subprocess
from contextlib import contextmanager

from tests.support.waiting import TIMEOUT_S, wait_until

# The outer shell stays outside the new control group, so that it can remove the group afterwards.
_IN_OWN_CGROUP = """\
mount -t cgroup2 cgroup2 /sys/fs/cgroup
group=$(mktemp -d /sys/fs/cgroup/preflight-test-XXXXXX)
trap 'find "$group" -depth -type d -delete' EXIT
sh -ec 'echo $$ >"$0/cgroup.procs"; exec "$@"' "$group" \\
  unshare --mount --cgroup --pid --kill-child --mount-proc sh -ec "$0"
"""
# When stdin closes, the first process exits, and the kernel ends all the others.
_MANAGER = """\
umount /sys/fs/cgroup
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t tmpfs tmpfs /run
mkdir -p /run/systemd/system "$XDG_RUNTIME_DIR"
/lib/systemd/systemd --user --unit=basic.target --log-target=console &
echo ready
cat
"""


@contextmanager
def user_systemd(units):
    """Start a manager for a folder of units. Yield its ``systemctl``, which returns stdout."""
    (units / "basic.target").write_text("[Unit]\n")
    env = {
        "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
        "HOME": str(units),
        "XDG_RUNTIME_DIR": "/run/user/0",
        "XDG_STATE_HOME": str(units / "state"),
        "XDG_CACHE_HOME": str(units / "cache"),
        "SYSTEMD_UNIT_PATH": str(units),
    }
    command = ["unshare", "--mount", "--cgroup", "sh", "-ec", _IN_OWN_CGROUP, _MANAGER]
    with subprocess.Popen(command, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as shell:
        assert shell.stdout.readline() == b"ready\n", "the namespaces did not start"
        enter = ["nsenter", f"--target={_child_of(_child_of(shell.pid))}", "--mount", "--pid"]

        def systemctl(*args):
            argv = [*enter, "systemctl", "--user", *args]
            done = subprocess.run(argv, env=env, stdout=subprocess.PIPE, timeout=10 * TIMEOUT_S)
            return done.stdout.decode().strip()

        wait_until(lambda: systemctl("is-active", "basic.target") == "active", poll_s=0.2)
        yield systemctl


def _child_of(pid):
    return int(subprocess.check_output(["pgrep", "-P", str(pid)]))
