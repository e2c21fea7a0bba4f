"""Read the new lines in the journal of a systemd service.

Each request runs ``journalctl`` from the cursor of the previous reply, and ends. Unlike with
``journalctl --follow``, a lost connection therefore leaves no process on the target.
"""

from __future__ import annotations

from preflight.errors import TargetError
from preflight.fetch.log_text import MAX_BYTES, LogUpdate
from preflight.interfaces.target import Become, Target
from preflight.module_support.script_output import assign

_FIRST_LINES = 200
_CURSOR = "-- cursor: "

# Prints the boot's ID, and the end of the new lines, of which the last has the cursor. The file
# descriptors carry journalctl's exit code past tail. --user-unit would only match root's own units.
_SCRIPT = r"""
cat /proc/sys/kernel/random/boot_id || exit
if [ -n "$user" ]; then
  uid=$(id -u -- "$user") || exit
  set -- "_UID=$uid" "_SYSTEMD_USER_UNIT=$unit" + "_UID=$uid" "USER_UNIT=$unit"
else
  set -- "--unit=$unit"
fi
new_lines() {
  journalctl --quiet --no-pager --all --no-hostname --show-cursor "$position" "$@"
  echo $? >&4
}
exec 3>&1
exit "$({ new_lines "$@" | tail -c "$max_bytes" >&3; } 4>&1)"
"""


class JournalTail:
    """The position in one service's journal. ``user`` owns the service, unless it is empty."""

    def __init__(self, target: Target, unit: str, user: str) -> None:
        self._target, self.path, self._user = target, unit, user
        self._position = f"--lines={_FIRST_LINES}"
        self._boot = ""

    def resume(self, target: Target) -> None:
        """Continue on a new connection."""
        self._target = target

    async def read(self) -> LogUpdate:
        """Return the new lines, or the newest of them if there are too many."""
        variables = assign(
            unit=self.path, user=self._user, position=self._position, max_bytes=MAX_BYTES
        )
        script = variables + _SCRIPT
        result = await self._target.exec(script, become=Become(), keep_bytes=2 * MAX_BYTES)
        if result.exit_code:
            cause = result.error_text.strip() or f"exit code {result.exit_code}"
            raise TargetError(f"cannot read the journal: {cause}")
        boot, _, data = result.stdout.partition(b"\n")
        earlier_boot, self._boot = self._boot, boot.decode(errors="replace")
        if earlier_boot and earlier_boot != self._boot:
            # The cursor may now lie in the future, on a machine whose clock has no battery.
            self._position = "--boot"
            return LogUpdate(self.path, [], "the machine has restarted")
        lines = data.decode(errors="replace").split("\n")[:-1]
        if lines and lines[-1].startswith(_CURSOR):
            self._position = f"--after-cursor={lines.pop().removeprefix(_CURSOR)}"
        if len(data) < MAX_BYTES:
            return LogUpdate(self.path, lines)
        # The first line is cut, and the masking would miss the rest of a secret in it.
        return LogUpdate(self.path, lines[1:], "lines left out: journalctl shows them all")
