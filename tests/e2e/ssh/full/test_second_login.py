"""The expensive tests of ``../test_second_login.py``."""

import pytest

from tests.e2e.ssh.test_second_login import CHANGE
from tests.e2e.ssh.test_second_login import pytestmark as pytestmark
from tests.e2e.ssh.test_second_login import roll_out as roll_out
from tests.support.site import sh
from tests.support.sshd import PASSWORD


def test_sudo_with_a_password_starts_its_shells(roll_out):
    assert roll_out(CHANGE, "asks", {"enabled": True, "password": PASSWORD}) == (4, 0)


@pytest.mark.parametrize("rule", ["!ALL", "PASSWD: ALL"])
def test_a_change_that_takes_sudo_away_fails_the_rollout(roll_out, rule, capfd):
    """The health check after the task still has its shell from before."""
    roll_out(sh(f"echo 'free ALL=(ALL) {rule}' >>/etc/sudoers"), code=1)
    assert "sudo" in capfd.readouterr().out.partition("health: healthy")[2]
