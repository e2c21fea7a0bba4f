"""The ``service`` module against real systemd. Each test uses units of its own."""

import pytest

from preflight.errors import ModuleError
from preflight.modules import service
from tests.support.vm import SHARED_VM

pytestmark = SHARED_VM

ETC, LIB = "/etc/systemd/system", "/usr/lib/systemd/system"
# Under emulation, even /bin/false can outlast the second that the module waits.
SLEEP_UNTIL_EXIT = """
sleep() {
  while systemctl is-active --quiet "$unit" &&
    [ "$(systemctl show -p InvocationID "$unit")" = "$invocation" ]; do :; done
}
"""


@pytest.fixture(scope="module", autouse=True)
def mask_generators(vm):
    """Skip systemd's generators until the next boot, because every reload would run them all."""
    vm.run("""
        mkdir -p /run/systemd/system-generators; cd /run/systemd/system-generators
        touch $(ls /usr/lib/systemd/system-generators)
    """)


@pytest.mark.full_except("exits--did not stay running and is now failed")
@pytest.mark.parametrize(
    ("name", "settings", "message"),
    [
        ("exits", "", "did not stay running and is now failed"),
        ("loops", "Restart=always", "did not stay running"),
        ("forks", "Type=forking", "Job for forks.service failed"),
    ],
)
async def test_crashing_service_fails_and_shows_its_journal(
    vm, bench, monkeypatch, name, settings, message
):
    monkeypatch.setattr(service, "_CONFIRM_RUNNING", SLEEP_UNTIL_EXIT + service._CONFIRM_RUNNING)
    vm.write(f"{ETC}/{name}.service", f"[Service]\nExecStart=/bin/false\n{settings}\n")
    with pytest.raises(ModuleError, match=message):
        await bench.apply("service", name=name, state="running")
    vm.run(f"systemctl stop {name}")
    assert any(f"systemd[1]: {name}.service: Failed with" in line for _, line in bench.lines)
