r"""Reboots the target, and waits until it is reachable again.

```yaml
- name: Boot setting
  file: {dest: /etc/panel.conf, content: "rotate=90\n"}
- name: Restart
  on_change: [Boot setting]
  reboot: {condition: always}
```

Unlike in Ansible, by default the task restarts the target only if the operating system asks for a
restart, for example after an update. To restart after a change of your own, write
`condition: always`, as above.

The task refuses to restart the controller, unless the controller is a Windows PC that connects to
itself as a remote target. In a
[bundle](../../guides/bundles.md#reboot-a-machine-while-applying-a-bundle), the task asks you to
restart the target yourself.

## Detect whether Linux needs a reboot

With `if_needed`, the task looks for Debian's file `reboot-required`, and asks `needs-restarting` or
dnf. On a Debian system that does not create that file, the task may look for a newer kernel in
`/boot` instead.

## Reboot Windows after updates

The task waits until Windows has installed its updates and reached the login screen. If a shutdown
is already counting down, the task replaces it with its own restart.
"""

from __future__ import annotations

import asyncio
import shlex
import time
from collections.abc import Awaitable, Callable, Generator, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError, PreflightError, Reason, TargetError
from preflight.events import Change, TaskOutput
from preflight.interfaces.effects import READS_EVERYTHING, Effects
from preflight.interfaces.module import ApplyResult, Args, CheckResult, Requirements, TaskContext
from preflight.interfaces.resources import REBOOT_SUBJECT
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.elevation import ALWAYS
from preflight.module_support.params import bind
from preflight.module_support.script_output import NEED, assign, error_summary, expect, fields
from preflight.project.playbook.model import TaskSpec
from preflight.project.settings import Duration, parse_duration
from preflight.system.atomic import atomic_write
from preflight.system.boot import boot_id as local_boot_id
from preflight.warnings import NamedWarning, Warn

BOOT_ID = "/proc/sys/kernel/random/boot_id"
NOTIFIERS = tuple(
    f"/etc/kernel/postinst.d/{name}"
    for name in ("update-notifier", "unattended-upgrades", "reboot-notifier")
)
"""The hooks that create Debian's reboot-required flag when a kernel is installed."""

_Seconds = Annotated[int, Meta(ge=1, description="a positive number of seconds")]
RebootTimeout = Duration | _Seconds
_DONE = "done"
_NOT_RESTARTED = "the target has not restarted"
_SIGN_OF_LIFE_S = 15.0  # the console calls a task silent after 30 s
_PROBE_S = 20.0  # timeout for one probe of a machine that is shutting down or booting
_CONNECTION_ERRORS = (Reason.UNKNOWN_OUTCOME, Reason.TARGET_UNREACHABLE, Reason.TARGET_ERROR)
"""Connection errors that are expected once the reboot has been requested."""

# needs-restarting is a separate program or a dnf subcommand. Exit code 1 means either "yes" or a
# dnf error, so its output decides. A minimal Debian may lack the hook that creates the flag file.
_INSPECT = r"""
need systemctl
boot=$(cat "$file") || exit 1
echo "boot=$boot"
for flag in $flags; do
  [ -e "$flag" ] && { echo "needed=$flag is there"; exit 0; }
done
query() {
  output=$("$@" -r 2>&1 </dev/null)
  code=$?
  case $code-$output in
    0-*) ;;
    1-*"Reboot is required"*) echo "needed=needs-restarting says so" ;;
    *"o such command"*|*"nknown argument"*)
      echo "unknown=needs-restarting is not installed (dnf-utils)" ;;
    *) echo "failure=needs-restarting failed: $(printf '%s\n' "$output" | tail -n 1)" ;;
  esac
}
# Compare only kernels of the same flavour: a cloud kernel does not replace a generic one.
flavour() {
  kind=${1#*-}
  case $kind in [0-9]*-*) kind=${kind#*-} ;; esac
}
compare_kernels() {
  running=$(uname -r) newest= has_image=
  flavour "$running"
  running_kind=$kind
  for image in "$kernels"/vmlinuz-*; do
    [ -e "$image" ] || continue
    version=${image##*/vmlinuz-} has_image=yes
    flavour "$version"
    [ "$kind" = "$running_kind" ] && dpkg --compare-versions "$version" gt "${newest:-$running}" &&
      newest=$version
  done
  if [ -n "$newest" ]; then echo "needed=the kernel $running runs, $newest is installed"
  elif [ -z "$has_image" ]; then echo "unknown=no reboot notifier; install unattended-upgrades"
  fi
}
if command -v needs-restarting >/dev/null 2>&1; then query needs-restarting
elif command -v apt-get >/dev/null 2>&1; then
  for notifier in $notifiers; do [ -e "$notifier" ] && exit 0; done
  compare_kernels
elif command -v dnf >/dev/null 2>&1; then query dnf needs-restarting
else echo "unknown=the target has neither apt nor dnf"
fi
exit 0
"""


class RebootParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    condition: Literal["always", "if_needed"] = "if_needed"
    """When to restart."""
    timeout: RebootTimeout = "5m"
    """How long the target may take to shut down and come back. On Windows, the default is `30m`."""

    @property
    def timeout_s(self) -> float:
        return parse_duration(self.timeout) if isinstance(self.timeout, str) else self.timeout


class RebootModule:
    """Reboots with systemd, and waits until the target reports a new boot ID."""

    def __init__(
        self,
        *,
        boot_id: str = BOOT_ID,
        flags: tuple[str, ...] = ("/run/reboot-required", "/var/run/reboot-required"),
        notifiers: tuple[str, ...] = NOTIFIERS,
        kernels: str = "/boot",
        poll_s: float = 2.0,
        allow_local: bool = False,
    ) -> None:
        self._allow_local = allow_local  # bundles check the local machine, but never apply
        self._boot_id = boot_id
        self._variables = assign(
            file=boot_id, kernels=kernels, flags=" ".join(flags), notifiers=" ".join(notifiers)
        )
        self._poll_s = poll_s

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Report whether the system requires a reboot."""
        params = bind(args, RebootParams)
        status = await self._inspect(ctx)
        cause = status.get("needed", "")
        if params.condition == "if_needed" and not cause:
            if failure := status.get("failure"):
                raise ModuleError(f"cannot determine whether a reboot is needed: {failure}")
            if unknown := status.get("unknown"):
                message = f"cannot determine whether a reboot is needed: {unknown}"
                return CheckResult(needs_change=False, message=message, cannot_tell=True)
            return CheckResult(needs_change=False, message="not needed", needs_restart=False)
        message = f"would reboot: {cause or 'always asked for'}"
        change = Change(path=REBOOT_SUBJECT, before=status["boot"], after="another one")
        return CheckResult(
            needs_change=True, message=message, changes=[change], needs_restart=bool(cause) or None
        )

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Reboot and wait for a new boot ID, or raise with ``Reason.TIMEOUT``.

        Cancelling stops the wait but not the reboot.
        """
        params = bind(args, RebootParams)
        before = (await self._inspect(ctx))["boot"]
        start = time.monotonic()
        try:
            result = await ctx.exec(f"{NEED}systemctl reboot </dev/null\n")
        except PreflightError as exc:
            if exc.reason not in _CONNECTION_ERRORS:
                raise
        else:
            if result.exit_code < 128:  # otherwise, the shutdown has killed systemctl
                expect(result, "the target refused to reboot", prefer=("Failed",))

        async def read() -> str:
            result = await ctx.exec(f"cat {shlex.quote(self._boot_id)}", short=True)
            if current := result.text.strip():
                return current
            raise TargetError(error_summary(result))

        await wait_for_boot(
            read, lambda boot: boot != before, params, ctx=ctx, start=start, poll_s=self._poll_s
        )
        return ApplyResult(
            message=f"rebooted in {time.monotonic() - start:.0f} s", needs_restart=False
        )

    async def _inspect(self, ctx: TaskContext) -> dict[str, str]:
        result = await ctx.exec(NEED + self._variables + _INSPECT, short=True)
        expect(result, "cannot check whether a reboot is needed")
        status = fields(result.text)
        if not status.get("boot"):
            raise ModuleError(f"{self._boot_id} is empty: a reboot could not be confirmed")
        if status["boot"] == _own_boot_id() and not self._allow_local:
            message = "cannot reboot the machine that preflight runs on: use another controller"
            raise ModuleError(message, Reason.UNSUPPORTED_ON_RUNTIME)
        return status


class ManualReboot:
    """The module in a bundle, whose engine runs on the machine that must restart.

    The task records the current boot and fails, which stops the run. After the operator has
    restarted the machine, the next run sees a new boot and continues.

    The ``journal`` file maps each task key to the boot in which the task asked, or to ``done``.
    """

    def __init__(self, journal: Path) -> None:
        self._journal = journal

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Report whether a restart is needed, or was requested and is not yet confirmed."""
        params = bind(args, RebootParams)
        requested_in = self._read().get(ctx.task)
        if requested_in == _DONE:
            return CheckResult(needs_change=False, message="already restarted", needs_restart=False)
        if requested_in or params.condition == "always":
            return CheckResult(
                needs_change=True, message="would wait for a manual restart", needs_restart=True
            )
        return await ByRuntime(RebootModule(allow_local=True), "reboot").check(args, ctx)

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        """Succeed if the machine restarted since the request. Otherwise, raise to request it."""
        journal = self._read()
        try:
            restarted = ctx.task in journal and journal[ctx.task] != local_boot_id()
            journal[ctx.task] = _DONE if restarted else local_boot_id(create=True)
            atomic_write(self._journal, msgspec.json.encode(journal), durable=True)
        except OSError as exc:
            raise ModuleError(f"cannot record the pending restart: {exc}") from exc
        if not restarted:
            message = "restart this machine, then apply the bundle again"
            raise ModuleError(message, Reason.REBOOT_REQUIRED)
        return ApplyResult(message="the machine was restarted", needs_restart=False)

    def _read(self) -> dict[str, str]:
        try:
            return msgspec.json.decode(self._journal.read_bytes(), type=dict[str, str])
        except (OSError, msgspec.MsgspecError):
            return {}


async def wait_for_boot(
    read: Callable[[], Awaitable[str]],
    is_new: Callable[[str], bool],
    params: RebootParams,
    *,
    ctx: TaskContext,
    start: float,
    poll_s: float,
    probe_s: float = _PROBE_S,
) -> None:
    """Poll ``read`` until it returns a new boot identifier, or raise with ``Reason.TIMEOUT``.

    Connection errors are ignored, because the target is shutting down or booting. The progress has
    no elapsed times, so that ``exec`` can group the machines by their output.
    """
    timeout = params.timeout if isinstance(params.timeout, str) else f"{params.timeout} s"
    deadline, last_error, was_down = start + params.timeout_s, "no response", False
    ctx.report_progress(f"shutting down: waiting up to {timeout} for the reboot")
    with _showing_life(ctx):
        while (remaining := deadline - time.monotonic()) > 0:
            try:
                async with asyncio.timeout(min(remaining, probe_s)):
                    if is_new(await read()):
                        ctx.report_progress("rebooted, and back")
                        return
                last_error = _NOT_RESTARTED
            except PreflightError as exc:
                if exc.reason not in _CONNECTION_ERRORS:
                    raise
                last_error = exc.message
            except TimeoutError:
                if remaining < probe_s:  # a probe cut short by the deadline proves nothing
                    break
                last_error = "no response"
                probe_s *= 1.5  # a login on a slow machine may need more than one probe's time
            if last_error != _NOT_RESTARTED and not was_down:
                was_down = True
                ctx.report_progress(f"down or starting: waiting up to {timeout} in all")
            await asyncio.sleep(min(poll_s, max(0.0, deadline - time.monotonic())))
    raise ModuleError(f"the reboot did not complete within {timeout}: {last_error}", Reason.TIMEOUT)


@contextmanager
def _showing_life(ctx: TaskContext) -> Generator[None]:
    """Emit output without lines now and then, so that the wait is not shown as a silent task."""

    def beat() -> None:
        nonlocal timer
        ctx.emit(TaskOutput(target=ctx.target.name, task=ctx.task, lines=[]))
        timer = loop.call_later(_SIGN_OF_LIFE_S, beat)

    loop = asyncio.get_running_loop()
    timer = loop.call_later(_SIGN_OF_LIFE_S, beat)
    try:
        yield
    finally:
        timer.cancel()


def _own_boot_id() -> str:
    try:
        return Path(BOOT_ID).read_text(encoding="ascii").strip()
    except OSError:
        return ""


def _tests_restart_marker(task: TaskSpec) -> bool:
    """Return whether a task looks for the file that a reboot would look for anyway."""
    markers = ("/run/reboot-required", "/var/run/reboot-required")
    return task.module == "stat" and task.params.get("path") in markers


def _lint(task: TaskSpec, reads: Sequence[TaskSpec]) -> Iterator[NamedWarning]:
    has_own_reason = not all(map(_tests_restart_marker, reads))
    is_triggered = task.on_change or (has_own_reason and task.when is not None)
    if "condition" in task.params:
        return
    problem = "by default, reboot restarts only if the system itself requires it"
    fix = "write condition: always, or condition: if_needed if that is meant"
    if is_triggered:
        yield NamedWarning(
            Warn.ON_CHANGE_WITHOUT_RESTART, f"{problem}: {fix}", is_advisory=not task.on_change
        )
    elif str(task.params.get("timeout")).isdecimal():
        yield Warn.REBOOT_WITHOUT_CONDITION.saying(
            f"{problem}, and timeout limits the wait for the machine, whereas Preflight 2.0 "
            f"always restarts after that delay: {fix}"
        )


def _always_changes(args: Args) -> bool:
    return args.get("condition") == "always"


def _effects(_args: Args) -> Effects:
    return Effects((READS_EVERYTHING,), "action")


BUILTIN = Builtin(
    RebootParams,
    ByRuntime(RebootModule(), "reboot"),
    Requirements(runtimes=EVERYWHERE, root=True, remote=True),
    category="system",
    effects=_effects,
    always_changes=_always_changes,
    elevation=ALWAYS,
    lint_with_reads=_lint,
    ansible={"reboot": "{condition: always}"},
    param_hints={
        "reboot_timeout": "write a duration, such as 'timeout: 10m'",
        "timeout=0": "remove it, and write `condition: always` to restart at once: here the "
        "timeout limits the wait for the machine, and is no delay",
        "msg": "remove it: the message cannot be set",
        "pre_reboot_delay": "remove it; to wait first, run sleep in a task before this one",
        "post_reboot_delay": "remove it: the task waits until the target is back; for a program "
        "that starts later, add a 'wait' task",
        "connect_timeout": "remove it: the task tries to connect until its 'timeout' is over",
        "test_command": "run it in a 'shell' task after this one, with 'retries'",
    },
    in_bundle=ManualReboot,
)
