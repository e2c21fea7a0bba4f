"""The expensive tests of ``../test_wait_for_targets.py``."""

import time

import pytest

from preflight.records.last_seen import read_last_seen
from tests.e2e.ssh.test_wait_for_targets import APPLY, write_project
from tests.e2e.ssh.test_wait_for_targets import closed_port as closed_port
from tests.support.command import RunningCommand, preflight
from tests.support.sshd import new_key, sshd
from tests.support.waiting import wait_until


@pytest.mark.parametrize(
    ("boot_s", "jump", "flags"), [(10, False, []), (0, True, ["--processes", "2", "--fail-fast"])]
)
def test_late_sshd_gets_its_apply_exactly_once(servers, folder, closed_port, boot_s, jump, flags):
    keys = servers.isolated()
    login = {"address": "127.0.0.1", "username": "free", "private_key": str(keys.key_file)}
    route = {"jump": {**login, "port": keys.port}} if jump else {}
    write_project(folder, port=closed_port, **login, **route)
    with RunningCommand(folder, [*APPLY, "5m", *flags]) as run:
        run.until("offline, waiting up to")
        wait_until((folder / "early").exists)  # it got the only slot
        time.sleep(boot_s)  # the scenario itself: several attempts fail meanwhile
        with sshd(f"Port {closed_port}", f"AuthorizedKeysFile {keys.folder}/authorized_keys"):
            outcome = run.end()
    assert outcome.code == 0, outcome.out
    assert (folder / "late").read_text() == (folder / "early").read_text() == "x\n"
    assert read_last_seen(folder)["late"].reachable


def test_rejected_login_is_not_waited_for(servers, folder):
    new_key(folder / "other")
    write_project(folder, port=servers.isolated().port, private_key=str(folder / "other"))
    outcome = preflight(folder, *APPLY, "8h")
    assert (outcome.code, "UNREACHABLE" in outcome.out, "waiting" in outcome.out) == (
        1,
        True,
        False,
    )
    assert " no login " in preflight(folder, "status", "late").out


def test_facts_update_the_last_contact(folder, closed_port):
    write_project(folder, port=closed_port, password="hunter2")
    assert preflight(folder, "facts").code == 1
    seen = read_last_seen(folder)
    assert (seen["late"].reachable, seen["early"].facts["os"]["family"]) == (False, "linux")
