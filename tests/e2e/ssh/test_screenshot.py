"""Capture a real X server over SSH. The sshd's pid namespace hides every other session."""

import pytest

from preflight.errors import TargetError
from preflight.interfaces.target import Become
from preflight.modules import capture
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import sshd, sudo_skip_reason
from tests.support.x11 import XVFB

pytestmark = pytest.mark.xdist_group("screenshot")

START_X = f"""
set -e; cd; mkfifo ready
xauth -f cookie add :71 . 00112233445566778899aabbccddeeff
setsid {XVFB} :71 -auth "$PWD/cookie" -displayfd 3 3>ready </dev/null >/dev/null 2>&1 &
read -r _ <ready
"""


@pytest.fixture
def server():
    if reason := sudo_skip_reason():
        pytest.skip(reason)
    with sshd() as server:
        yield server


@pytest.mark.parametrize(
    ("owner", "login", "user", "accounts"),
    [
        ("plain", "free", "root", ["root"]),
        ("asks", "asks", "root", ["root", "login"]),  # sudo refuses, but is not needed
        ("free", "free", "plain", ["login"]),
    ],
)
@pytest.mark.full_for(user="plain")
async def test_become_is_used_at_once(server, monkeypatch, owner, login, user, accounts):
    run, used = capture._run, []

    async def record(target, script, env, become=None):
        used.append(become.user if become else "login")
        return await run(target, script, env, become)

    monkeypatch.setattr(capture, "_run", record)
    async with ssh_target(server, owner) as kiosk, ssh_target(server, login) as target:
        await kiosk.exec(START_X)
        assert await capture.capture(target, become=Become(user=user), become_at_once=True)
    assert used == accounts


async def test_stops_a_capture_that_sends_too_much(servers, tmp_path, monkeypatch):
    (tmp_path / "capture.sh").write_text("cat /dev/zero")
    (tmp_path / "gnome.js").touch()
    monkeypatch.setattr(capture, "files", lambda _: tmp_path)
    monkeypatch.setattr(capture, "MAX_BYTES", 1 << 20)
    async with ssh_target(servers.get()) as target:
        with pytest.raises(TargetError, match="exceeds the limit of 1 MiB"):
            await capture.capture(target)
