"""``apply --allow-offline`` excuses only the targets that never answered."""

from contextlib import ExitStack

from tests.e2e.ssh.test_wait_for_targets import closed_port, write_project
from tests.support.command import RunningCommand
from tests.support.sshd import sshd

__all__ = ["closed_port"]


APPLY = "apply", "site.yml", "--allow-offline"
DYING_SESSION = "ForceCommand kill -9 $PPID"


def login_of(server):
    return {"address": "127.0.0.1", "username": "free", "private_key": str(server.key_file)}


def test_login_counts_although_later_attempts_get_no_answer(servers, folder, closed_port):
    keys = servers.isolated()
    write_project(folder, port=closed_port, **login_of(keys))
    lines = f"Port {closed_port}", f"AuthorizedKeysFile {keys.folder}/authorized_keys"
    with ExitStack() as server:
        server.enter_context(sshd(*lines, DYING_SESSION))
        with RunningCommand(folder, [*APPLY, "--wait-for-targets=4s"], events=True) as run:
            run.wait_for("target_waiting")
            server.close()
            assert run.finish() == 1
