"""Waits for a port, a file or a service.

```yaml
- name: Wait for the web server
  wait: {condition: port_open, target: "8080", timeout: 30s}
```
"""

from __future__ import annotations

import math
import re
from typing import Literal

import msgspec

from preflight.errors import ModuleError, Reason
from preflight.interfaces.effects import READS_EVERYTHING, Effects
from preflight.interfaces.module import ApplyResult, Args, CheckResult, Requirements, TaskContext
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.params import Scalar, as_text, bind, invalid, quote_path
from preflight.module_support.script_output import CLOCK, assign, error_summary
from preflight.parsing.text_file import UNEXPANDED
from preflight.project.settings import Duration, parse_duration
from preflight.scripting.posix import IS_MISSING

_NOT_YET = 3
_NO_TOOL = 4
_PROBE_S = 2  # timeout per connection attempt, so a dropped packet cannot use up the whole wait

# Each probe defines "met", which tests the condition once. The alarm bounds a stalled DNS lookup.
_PORT = r"""
if command -v python3 >/dev/null 2>&1; then
  met() { python3 -c 'import signal,socket,sys
signal.alarm(15)
socket.create_connection((sys.argv[1], int(sys.argv[2])), float(sys.argv[3])).close()' \
    "$host" "$port" "$limit" 2>/dev/null; }
elif command -v bash >/dev/null 2>&1 && command -v timeout >/dev/null 2>&1; then
  met() { timeout "$limit" bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$host" "$port" 2>/dev/null; }
elif command -v nc >/dev/null 2>&1 && ! nc -z 2>&1 | grep -q -i -e option -e BusyBox; then
  met() { nc -z -w "$limit" "$host" "$port" >/dev/null 2>&1; }
elif command -v perl >/dev/null 2>&1; then
  met() { perl -MIO::Socket::IP -e 'alarm 15; exit !IO::Socket::IP->new(
PeerHost => $ARGV[0], PeerPort => $ARGV[1], Timeout => $ARGV[2])' \
    "$host" "$port" "$limit" 2>/dev/null; }
elif command -v nc >/dev/null 2>&1; then
  # BusyBox nc has no -z and may have no timeout. It has connected if it exits successfully, or if
  # /proc/net/tcp shows its socket in a state after SYN_SENT (02).
  met() {
    nc "$host" "$port" </dev/null >/dev/null 2>&1 &
    nc=$!
    for delay in 0.1 0.4 0.5 1; do
      sleep "$delay" 2>/dev/null || sleep 1
      kill -0 "$nc" 2>/dev/null || { wait "$nc"; return; }
      for socket in "/proc/$nc/fd"/*; do
        inode=$(readlink "$socket")
        case $inode in socket:*) inode=${inode#socket:?} ;; *) continue ;; esac
        grep -q " 0[14-8] .* ${inode%?} " /proc/net/tcp /proc/net/tcp6 2>/dev/null || continue
        kill "$nc"
        return 0
      done
    done
    kill "$nc"
    return 1
  }
else
  exit 4
fi
"""
_SERVICE = """
command -v systemctl >/dev/null 2>&1 || exit 4
met() { systemctl is-active --quiet -- "$unit"; }
"""
_FILE = f"""{IS_MISSING}
met() {{ [ -e "$path" ] || [ -L "$path" ]; }}
not_yet() {{ is_missing "$path" && exit {_NOT_YET}; echo "$cause" >&2; exit 1; }}
"""

# A probe redefines this if it can find out that it was unable to see the condition.
_GIVE_UP = f"not_yet() {{ exit {_NOT_YET}; }}\n"
_LOOP = r"""
until met; do
  pause=$(( timeout - $(elapsed) ))
  [ "$pause" -gt 0 ] || not_yet
  [ "$pause" -le "$interval" ] || pause=$interval
  # Some BusyBox builds only sleep for whole seconds.
  sleep "$((pause / 100)).$((pause / 10 % 10))$((pause % 10))" 2>/dev/null || sleep 1
done
exit 0
"""


class WaitParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    condition: Literal["port_open", "file_exists", "service_running"]
    """What to wait for."""
    target: Scalar
    """The path, the service or the port. A number alone means a port on the machine that the task
    runs on. For a port on another machine, write `host:port` or `[address]:port`."""
    timeout: Duration = "5m"
    """How long to wait before the task fails."""
    interval: Duration = "1s"
    """The time between attempts."""


class WaitModule:
    """Polls inside one script on the target, which avoids a round trip per attempt."""

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        params = bind_wait(args)
        if await self.is_met(params, ctx):
            return CheckResult(needs_change=False, message=f"{describe_condition(params)} already")
        return CheckResult(
            needs_change=True, message=f"would wait until {describe_condition(params)}"
        )

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        params = bind_wait(args)
        if not await self.wait_until_met(params, ctx):
            message = f"timed out after {params.timeout} waiting until {describe_condition(params)}"
            raise ModuleError(message, Reason.TIMEOUT)
        return ApplyResult(message=describe_condition(params))

    async def is_met(self, params: WaitParams, ctx: TaskContext) -> bool:
        """Test the condition once, without waiting."""
        script = _probe_script(params) + f"met && exit 0\nexit {_NOT_YET}\n"
        return await _run_probe(script, params, ctx)

    async def wait_until_met(self, params: WaitParams, ctx: TaskContext) -> bool:
        """Wait for the condition, and return whether it was met in time."""
        timeout = math.ceil(parse_duration(params.timeout) * 100)
        interval = math.ceil(parse_duration(params.interval) * 100)
        preamble = f"timeout={timeout}\ninterval={interval}{CLOCK}{_GIVE_UP}"
        return await _run_probe(preamble + _probe_script(params) + _LOOP, params, ctx)


def bind_wait(args: Args) -> WaitParams:
    """Validate the params, including the syntax of ``target``."""
    params = bind(args, WaitParams)
    _probe_script(params)
    return params


def _probe_script(params: WaitParams) -> str:
    text = as_text(params.target)
    if params.condition == "file_exists":
        if re.match(f"~|{UNEXPANDED}", text):
            message = f"target {text!r} begins with {text[0]}, which is not expanded"
            raise invalid(f"{message}: use {{{{ env.NAME }}}}")
        return f"path={quote_path(text)}\n{_FILE}"
    if params.condition == "service_running":
        return assign(unit=text) + _SERVICE
    host, port = parse_address(text)
    return assign(host=host, port=port, limit=_PROBE_S) + _PORT


def parse_address(text: str) -> tuple[str, int]:
    """Parse ``host:port`` or a bare port; raise :class:`ModuleError` for anything else."""
    host, colon, port = text.rpartition(":")
    if not colon:
        host = "localhost"
    elif host.startswith("[") and host.endswith("]"):
        host = host[1:-1]
    elif ":" in host:
        raise invalid(f"target {text!r}: put an IPv6 address in brackets, [address]:port")
    if not host or host.startswith("-") or not port.isdecimal() or not 1 <= int(port) <= 65535:
        raise invalid(f"target {text!r} is not host:port with a port from 1 to 65535")
    return host, int(port)


async def _run_probe(script: str, params: WaitParams, ctx: TaskContext) -> bool:
    result = await ctx.exec(script)
    if result.exit_code == _NO_TOOL:
        message = "the target has no python3, bash, nc or perl to check a port: install one"
        if params.condition == "service_running":
            message = "the target has no systemctl to check a service: wait for a file or a port"
        raise ModuleError(message, Reason.MISSING_PREREQUISITE)
    if result.exit_code not in (0, _NOT_YET):
        cause = error_summary(result)
        raise ModuleError(f"cannot check whether {describe_condition(params)}: {cause}")
    return result.exit_code == 0


def describe_condition(params: WaitParams) -> str:
    text = as_text(params.target)
    if params.condition == "port_open":
        return f"port {text} is open"
    return f"{text} {'runs' if params.condition == 'service_running' else 'is there'}"


def _effects(_args: Args) -> Effects:
    return Effects((READS_EVERYTHING,), "action")


BUILTIN = Builtin(
    WaitParams,
    ByRuntime(WaitModule(), "wait"),
    Requirements(runtimes=EVERYWHERE),
    validate=bind_wait,
    category="checks",
    effects=_effects,
    only_waits=True,
    ansible={"wait_for": "{condition: port_open, target: 8080}"},
    param_hints={
        "host port": "write `{condition: port_open, target: 'localhost:80'}`",
        "path": "write `{condition: file_exists, target: /run/ready}`",
        "sleep": "write `interval: 5s`",
    },
    health_defaults={"timeout": "30s"},  # an unhealthy target sits it out in every evaluation
)
