"""A review approves the state that a service ends in, whatever state it starts from."""

from preflight.modules import service
from preflight.modules.windows import service as windows


def test_windows_binds_the_startup_type_but_not_the_earlier_status():
    params = service.ServiceParams(name="player", state="restarted", startup_type="automatic")

    def bound(status, startup):
        found = windows.ServiceState(name="Player", status=status, startup=startup)
        diff = windows.MODULE.diff(params, found)
        return diff.essential or diff.changes

    assert bound("Running", "Automatic") == bound("Stopped", "Automatic")
    assert bound("Running", "Automatic") != bound("Running", "Disabled")
