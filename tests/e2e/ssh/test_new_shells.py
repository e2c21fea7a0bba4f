"""After a change of an account or of /etc/environment, ``become`` gets a new shell."""

import asyncio

import pytest

from preflight.interfaces.target import Become
from preflight.targets.ssh.connection import Channel
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import PASSWORD, sshd, sudo_skip_reason
from tests.support.waiting import default_timeout

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")

ROOT = Become()


@pytest.fixture
def server():
    """A server of its own, whose sudo reads /etc/environment and refuses without a delay."""
    with sshd() as server:
        etc = server.folder / "etc"
        (etc / "environment").unlink(missing_ok=True)
        (etc / "pam.d/sudo").write_text(
            "auth required pam_unix.so nodelay\naccount required pam_permit.so\n"
            "session required pam_env.so readenv=1\nsession required pam_permit.so\n"
        )
        yield server


async def shell_pid(target, become=ROOT):
    return (await target.exec("echo $$", become=become, short=True)).text.strip()


async def test_old_shells_go_on_and_a_changed_password_is_tried_once(server, monkeypatch):
    accounts = [Become(user=name, password=PASSWORD) for name in ("root", "plain")]
    attempts, original = [], Channel.open_with_sudo
    async with default_timeout(), ssh_target(server, "asks") as target:
        before = [await shell_pid(target, each) for each in accounts]
        await target.exec("echo asks:another | /usr/sbin/chpasswd", become=accounts[0])
        monkeypatch.setattr(
            Channel, "open_with_sudo", lambda *args: attempts.append(args) or original(*args)
        )
        for _ in range(2):
            target.outdate_sudo_shells()
            assert await asyncio.gather(*(shell_pid(target, each) for each in accounts)) == before
    assert len(attempts) == 1
