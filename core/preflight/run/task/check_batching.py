"""Run the first script of several checks in a single round trip.

Modules know nothing of this. :func:`check_batch` takes these steps:

1. It starts every check, with a context whose first short ``exec`` does not run its script, but
   hands it over and waits.
2. Once each check is waiting or done, it joins the scripts into one, and runs that.
3. After each script, the joined one prints a random marker, the exit code and the stderr. The
   output is split at those markers, and each check resumes with its own part.

Any later script of a check runs on its own. If the batch times out or its output is incomplete,
nothing of it is used, and the caller repeats the checks one by one: they only read.
"""

from __future__ import annotations

import asyncio
import secrets
from collections.abc import Awaitable, Callable, Sequence
from functools import lru_cache
from shlex import quote

import msgspec

from preflight.errors import PreflightError
from preflight.interfaces.module import ApplyResult, Args, CheckResult, Module, TaskContext
from preflight.interfaces.target import DEFAULT_KEEP_BYTES, SHARES_SHELL, ExecResult
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import TargetContext
from preflight.scripting.posix import hash_together

MAX_BATCH = 30
"""Even if they are wasted, this many checks cost less than a round trip."""

_TIMEOUT_S = 20.0  # for the whole batch, so one hanging check cannot block the others
_MIN_SUFFIX_CHARS = 100  # a common suffix of this length is sent only once
_COMPARED_SCRIPTS = 5

# dd coalesces the output, as each write would otherwise become a network packet. Each script's
# stderr follows its stdout on the same stream, unless it shares a shell.
_BATCH = """\
command -v dd >/dev/null 2>&1 || dd() {{ cat; }}
pf_report() {{ printf '\\036%s %s\\n%s\\036%s\\n' "$pf_mark" "$1" "$pf_stderr" "$pf_mark"; }}
(
{lines}
) 3>&1 | dd ibs=16384 obs=1048576 2>/dev/null
"""
_SUBSHELL = "pf_stderr=$({{ {}; }} 2>&1 >&3 3>&-); pf_report $?"
_SHARED = "exec 3>&-; pf_stderr=; trap 'pf_report $?' EXIT\n{}\nexit"


class PreparedCheck(msgspec.Struct, frozen=True, kw_only=True):
    """A module with its rendered args and context."""

    module: Module
    args: Args
    ctx: TaskContext

    async def check(self) -> CheckResult:
        return await self.module.check(self.args, self.ctx)


Check = Callable[[PreparedCheck], Awaitable[CheckResult]]
"""Returns the result of a check, which may have run ahead of time or together with others."""


class CheckedThrough:
    """Wraps a module so that its checks go through ``check``."""

    def __init__(self, module: Module, check: Check) -> None:
        self._module = module
        self._check = check

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        return await self._check(PreparedCheck(module=self._module, args=args, ctx=ctx))

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        return await self._module.apply(args, ctx)


def can_batch(spec: TaskSpec, context: TargetContext) -> bool:
    """Return whether a task's checks may share a round trip with others."""
    if (
        spec.retries
        or spec.read_only
        or context.modules.is_plugin(spec.module)
        or context.target.info.runtime_kind != "posix-shell"
    ):
        return False
    batchable = context.modules.requires(spec.module).batchable
    return batchable(spec.params) if callable(batchable) else batchable


class _PendingExec:
    """A check's first script, held until the batch has run."""

    def __init__(self) -> None:
        loop = asyncio.get_running_loop()
        self.script: asyncio.Future[str] = loop.create_future()
        self.reply: asyncio.Future[ExecResult] = loop.create_future()

    async def submit(self, script: str) -> ExecResult | None:
        """Return the batched result, or ``None`` for any later script, which runs separately."""
        if self.script.done():
            return None
        self.script.set_result(script)
        return await self.reply


async def check_batch(batch: Sequence[PreparedCheck]) -> list[CheckResult | PreflightError] | None:
    """Run the checks as one batch; return ``None`` if it times out or is incomplete.

    Raises :class:`PreflightError` if the target fails.
    """
    try:
        async with asyncio.timeout(_TIMEOUT_S):
            return await _run_batch(batch)
    except TimeoutError:
        return None


async def _run_batch(batch: Sequence[PreparedCheck]) -> list[CheckResult | PreflightError] | None:
    requests = [_PendingExec() for _ in batch]
    hashes: list[str] = []
    results: list[ExecResult] | PreflightError | None
    async with asyncio.TaskGroup() as group:
        checks = [
            group.create_task(_check_or_error(prepared, request, hashes))
            for prepared, request in zip(batch, requests, strict=True)
        ]
        for check, request in zip(checks, requests, strict=True):
            if not request.script.done():
                await asyncio.wait({check, request.script}, return_when=asyncio.FIRST_COMPLETED)
        submitted = [pending for pending in requests if pending.script.done()]
        try:
            scripts = [pending.script.result() for pending in submitted]
            results = await exec_batch(batch[0].ctx, scripts, hashes)
        except PreflightError as exc:
            results = exc
        if isinstance(results, list):
            for request, reply in zip(submitted, results, strict=True):
                request.reply.set_result(reply)
        else:
            for check in checks:
                check.cancel()
    if isinstance(results, PreflightError):
        raise results
    return None if results is None else [check.result() for check in checks]


async def _check_or_error(
    prepared: PreparedCheck, request: _PendingExec, hashes: list[str]
) -> CheckResult | PreflightError:
    ctx = msgspec.structs.replace(prepared.ctx, batch_exec=request.submit, batch_hashes=hashes)
    try:
        return await prepared.module.check(prepared.args, ctx)
    except PreflightError as exc:
        return exc


async def exec_batch(
    ctx: TaskContext, scripts: Sequence[str], hashes: Sequence[str] = ()
) -> list[ExecResult] | None:
    """Run read-only scripts in any order; return ``None`` unless all of them finished.

    ``hashes`` names the files that they will hash.
    """
    if not scripts:
        return []
    ordered = sorted(dict.fromkeys(scripts), key=lambda script: script.startswith(SHARES_SHELL))
    results = await _exec_joined(ctx, ordered, hash_together(hashes))
    # A script that exits ends the shell which it shares with the following ones.
    if 0 < len(results) < len(ordered) and ordered[len(results) - 1].startswith(SHARES_SHELL):
        rest = [script.removeprefix(SHARES_SHELL) for script in ordered[len(results) :]]
        results += await _exec_joined(ctx, rest)
    if len(results) != len(ordered):
        return None
    by_script = dict(zip(ordered, results, strict=True))
    return [by_script[script] for script in scripts]


async def _exec_joined(
    ctx: TaskContext, scripts: Sequence[str], prologue: str = ""
) -> list[ExecResult]:
    """Return the results of the scripts that finished, or none if the output is incomplete."""
    marker = secrets.token_hex(12)
    limit = DEFAULT_KEEP_BYTES * len(scripts)
    script = f"pf_mark={marker}\n{prologue}{join_scripts(tuple(scripts))}"
    result = await ctx.exec(script, short=True, keep_bytes=limit)
    output, *sections = result.stdout.split(f"\036{marker} ".encode())
    results: list[ExecResult] = []
    for section in sections:
        code, _, rest = section.partition(b"\n")
        errors, end, following = rest.partition(f"\036{marker}\n".encode())
        if not end:
            return []
        results.append(ExecResult(stdout=output, stderr=errors, exit_code=int(code)))
        output = following
    if results and scripts[len(results) - 1].startswith(SHARES_SHELL):
        results[-1] = msgspec.structs.replace(results[-1], stderr=result.stderr.rstrip(b"\n"))
    return [] if result.truncated else results


@lru_cache(maxsize=64)
def join_scripts(scripts: tuple[str, ...]) -> str:
    """Combine scripts into one, sending common suffixes only once for the sake of slow links.

    Each runs in its own subshell, except for those that can share one, which must come last.
    """
    suffixes: dict[str, str] = {}
    lines: list[str] = []
    shared: list[str] = []
    for index, script in enumerate(scripts):
        suffix = next((other for other in suffixes if script.endswith(other)), "")
        if not suffix:
            following = scripts[index + 1 : index + 1 + _COMPARED_SCRIPTS]
            suffix = max(
                (_common_suffix(script, other) for other in following), key=len, default=""
            )
            if len(suffix) >= _MIN_SUFFIX_CHARS:
                suffixes[suffix] = f"pf_{len(suffixes)}"
                lines.append(f"{suffixes[suffix]}={quote(suffix)}")
        text = quote(script)
        if suffix in suffixes:
            text = f'{quote(script.removesuffix(suffix))}"${suffixes[suffix]}"'
        if script.startswith(SHARES_SHELL):
            shared.append(f"eval {text}")
        else:
            lines.append(_SUBSHELL.format(f"eval {text}"))
    if shared:
        lines.append(_SHARED.format(" || exit; pf_report 0\n".join(shared)))
    return _BATCH.format(lines="\n\n".join(lines))


def _common_suffix(first: str, second: str) -> str:
    """Return the longest common suffix that consists of whole lines."""
    low, high = 0, min(len(first), len(second))
    while low < high:
        middle = (low + high + 1) // 2
        if first.endswith(second[-middle:]):
            low = middle
        else:
            high = middle - 1
    return first[len(first) - low :].partition("\n")[2]
