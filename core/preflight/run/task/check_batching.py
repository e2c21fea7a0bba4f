"""Run the first request of several checks in a single round trip.

The rule: a check may run before its turn if its module calls it *batchable*, which means that it
only reads, quickly, with a script of ours. Batching then changes nothing but the time that a run
takes. ``run/target/prefetch.py`` chooses the checks, and discards results that a change outdates.
A batch may also travel with the change before it: see :class:`NextChecks`.

Modules know nothing of this. :func:`check_batch` takes these steps:

1. It starts every check, with a context that does not send its first *query*, but hands it over and
   waits. A query is a short ``exec`` on POSIX, and a ``call`` on Windows.
2. Once each check is waiting or done, it sends all queries as one request.
3. Each check resumes with its own answer. On POSIX, the joined script prints a random marker, the
   exit code and the stderr after each query. On Windows, ``batch.ps1`` returns a list.

Any other request of a check runs on its own. If the batch times out or its output is incomplete,
nothing of it is used, and the caller repeats the checks one by one.

So a batch may be stopped at any moment, and must leave nothing behind. A call that would have to
clean up, as after loading a registry hive, declines to run in it. Like a call that has failed, it
is repeated alone in its task's turn, without the batch's time limit.

The time limit of a batch is 20 seconds. Two kinds of check decline to run in a batch: one that has
to load the registry of a logged-out account, and one that has to start Windows' C# compiler.
"""

from __future__ import annotations

import asyncio
import hashlib
import logging
import secrets
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import cache, lru_cache
from shlex import quote
from typing import NamedTuple, cast

import msgspec
from msgspec.structs import replace

from preflight.errors import ModuleError, PreflightError, Reason, TargetError
from preflight.interfaces.module import (
    ApplyResult,
    Args,
    CheckResult,
    JoinBatch,
    Module,
    SharedTrip,
    TaskContext,
)
from preflight.interfaces.target import (
    DEFAULT_KEEP_BYTES,
    SHARES_SHELL,
    Answer,
    Call,
    ExecResult,
    NextChecks,
    Query,
    Script,
)
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import TargetContext
from preflight.scripting.posix import hash_together, join_writes

MAX_BATCH = 30
"""Even if they are wasted, this many checks cost less than a round trip."""

_TIMEOUT_S = 20.0  # for the whole batch, so one hanging check cannot block the others
_PREPARE_S = 1.0  # a change waits no longer for the next checks, which may have to hash a video
_SALT = secrets.token_bytes(16)
_MIN_SUFFIX_CHARS = 100  # a common suffix of this length is sent only once
_COMPARED_SCRIPTS = 5
_MAX_UNJOINED = 5  # so few scripts send a few packets, which cost less than three more processes

_log = logging.getLogger(__name__)

# Each script's stderr follows its stdout on the same stream, unless it shares a shell.
_REPORT = """\
pf_report() { printf '\\036%s %s\\n%s\\036%s\\n' "$pf_mark" "$1" "$pf_stderr" "$pf_mark"; }
"""
_SMALL_BATCH = "exec 3>&1\n{lines}\n"
_LARGE_BATCH = "(\n{lines}\n) 3>&1 | {join_writes}\n"
_SUBSHELL = "pf_stderr=$({{ {}; }} 2>&1 >&3 3>&-); pf_report $?"
_SHARED = "exec 3>&-; pf_stderr=; trap 'pf_report $?; exit 0' EXIT\n{}\nexit"


class PreparedCheck(msgspec.Struct, frozen=True, kw_only=True):
    """A module with its rendered args and context."""

    module: Module
    args: Args
    ctx: TaskContext
    is_ahead: bool = False  # its task has not started

    async def check(self) -> CheckResult:
        return await self.module.check(self.args, self.ctx)

    async def through(self, trip: SharedTrip | None) -> CheckResult:
        """Check, and offer the queries to ``trip`` before they are sent."""
        return await self.module.check(self.args, replace(self.ctx, batch=trip))

    def quiet(self, on_message: Callable[..., None] = lambda *_: None) -> PreparedCheck:
        """Return a check whose warnings and output do not reach the operator."""
        return replace(self, ctx=replace(self.ctx, on_warning=on_message, output=on_message))


Outcome = CheckResult | PreflightError
Check = Callable[[PreparedCheck], Awaitable[CheckResult]]
"""Returns the result of a check, which may have run ahead of time or together with others."""
CheckTogether = Callable[[Sequence[PreparedCheck]], Awaitable[Sequence[Outcome] | None]]
"""The same for several items of a loop. ``None`` means that they must be checked one by one."""


class TaskChecks(NamedTuple):
    """How a task gets its results from the prefetcher, without and with a loop."""

    single: Check
    together: CheckTogether
    after_change: Callable[[TaskContext], NextChecks | None]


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
    """Return whether a task's checks may share a round trip with others.

    A user's own guard, such as ``unless`` or ``check_script``, runs only in its task's turn, so
    ``shell`` and ``powershell`` are batched only with ``creates``. A user's tasks for packages and
    Windows features are not batched, because they are slow to check.
    """
    if spec.check_ahead is True:
        return context.target.info.runtime_kind == "posix-shell"
    if spec.retries or spec.read_only or context.modules.is_plugin(spec.module):
        return False
    batchable = context.modules.requires(spec.module).batchable
    return batchable(spec.params) if callable(batchable) else batchable


class _PendingQuery:
    """A check's first query, held until the batch has run."""

    def __init__(self) -> None:
        loop = asyncio.get_running_loop()
        self.query: asyncio.Future[Query] = loop.create_future()
        self.answer: asyncio.Future[Answer | None] = loop.create_future()

    async def submit(self, query: Query) -> Answer | None:
        """Return the batch's answer, or ``None`` if the check must send the query itself."""
        if self.query.done():
            return None
        self.query.set_result(query)
        if (answer := await self.answer) is None:
            raise _PostponedError
        return answer


class _PostponedError(Exception):
    """Ends a check that has to run alone. No module catches it."""


class Postponed(ModuleError):
    """The outcome of a check that ran ahead, and has to be repeated alone in its turn."""


async def check_batch(
    batch: Sequence[PreparedCheck], known: JoinBatch | None = None
) -> list[Outcome] | None:
    """Run the checks as one batch; return ``None`` if it times out or is incomplete.

    The request is sent unless its answer is ``known``. Raises :class:`PreflightError` if the target
    fails.
    """
    if known is not None and len(batch) == 1:
        return [await _check_or_error(batch[0], SharedTrip(known, []))]
    try:
        async with asyncio.timeout(_TIMEOUT_S):
            outcomes = await _run_batch(batch, known)
    except TimeoutError:
        return None
    if outcomes is not None:
        for index, prepared in enumerate(batch):
            if isinstance(outcomes[index], Postponed) and not prepared.is_ahead:
                outcomes[index] = await check_alone(prepared)
    return outcomes


async def check_alone(prepared: PreparedCheck) -> Outcome:
    """Run a check in its task's turn, where only a cancel stops it."""
    return await _check_or_error(prepared, None)


async def request_of(batch: Sequence[PreparedCheck]) -> Query | None:
    """Return the request that :func:`check_batch` would send. Nothing reaches the target."""
    found: list[Query] = []

    async def record(query: Query) -> None:
        found.append(query)

    mute = [replace(each, ctx=replace(each.ctx, may_send=False)) for each in batch]
    with suppress(PreflightError, TimeoutError):
        async with asyncio.timeout(_PREPARE_S):
            await check_batch(mute, record)
    return found[0] if found else None


async def _run_batch(
    batch: Sequence[PreparedCheck], known: JoinBatch | None
) -> list[Outcome] | None:
    """Take the three steps in the docstring of this file. Return ``None`` if that fails."""
    requests = [_PendingQuery() for _ in batch]
    hashes: list[str] = []
    answers: Sequence[Answer | None] | PreflightError | None
    async with asyncio.TaskGroup() as group:
        # Start every check, and wait until each has submitted its query or has ended.
        checks = [
            group.create_task(_check_or_error(prepared, SharedTrip(request.submit, hashes)))
            for prepared, request in zip(batch, requests, strict=True)
        ]
        for check, request in zip(checks, requests, strict=True):
            if not request.query.done():
                await asyncio.wait({check, request.query}, return_when=asyncio.FIRST_COMPLETED)
        # Send the queries. An error is raised only after the task group has ended, since the group
        # would wrap it in an ExceptionGroup.
        submitted = [pending for pending in requests if pending.query.done()]
        try:
            queries = [pending.query.result() for pending in submitted]
            ctx = replace(batch[0].ctx, batch=SharedTrip(known, hashes) if known else None)
            answers = await _send(ctx.asking_anew(), queries, sorted(hashes))
        except PreflightError as exc:
            answers = exc
        # Resume each check with its answer, or cancel all checks if there are no answers.
        if isinstance(answers, Sequence):
            for request, answer in zip(submitted, answers, strict=True):
                request.answer.set_result(answer)
        else:
            for check in checks:
                check.cancel()
    if isinstance(answers, PreflightError):
        raise answers
    return None if answers is None else [check.result() for check in checks]


async def _check_or_error(prepared: PreparedCheck, trip: SharedTrip | None) -> Outcome:
    try:
        return await prepared.through(trip)
    except PreflightError as exc:
        return exc
    except _PostponedError:
        return Postponed("the check must be repeated in its turn")


async def _send(
    ctx: TaskContext, queries: Sequence[Query], hashes: Sequence[str]
) -> Sequence[Answer | None] | None:
    if ctx.target.info.runtime_kind == "posix-shell":
        return await exec_batch(ctx, cast("Sequence[str]", queries), hashes)
    return await _call_batch(ctx, queries)


async def _call_batch(ctx: TaskContext, queries: Sequence[Query]) -> Sequence[Answer | None] | None:
    """Run calls in the Windows agent. One that fails or declines has the answer ``None``."""
    if not (calls := [query for query in queries if isinstance(query, Call)]):
        return [None] * len(queries)
    script = Script(name="batch", text=_batch_text(), uses=tuple(call.script for call in calls))
    wanted = [{"name": call.script.name, "params": dict(call.params)} for call in calls]
    # Equal calls run once, like equal scripts. The items of a loop may all inspect one large file.
    requests = [each for index, each in enumerate(wanted) if each not in wanted[:index]]
    try:
        reply = await ctx.call(script, {"calls": requests})
    except TargetError as exc:
        if exc.reason is Reason.INVALID_PARAMS:  # together they are too long
            return None
        raise
    results = cast("list[Answer | str | None]", reply["results"])
    _log.debug("batch of %d calls, %d failed", len(results), results.count(None))
    # Line the answers up with the queries. A query that was no call has no answer.
    in_order = (results[requests.index(each)] for each in wanted)
    answers = (None if isinstance(result, str) else result for result in in_order)
    return [next(answers) if isinstance(query, Call) else None for query in queries]


@cache
def _batch_text() -> str:
    from importlib.resources import files  # slow to import

    return (files("preflight.run.task") / "batch.ps1").read_text(encoding="ascii")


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
    script = prologue + join_scripts(tuple(scripts))
    # No output can guess the marker, and yet equal batches make equal requests.
    marker = hashlib.sha256(_SALT + script.encode(errors="surrogatepass")).hexdigest()[:24]
    limit = DEFAULT_KEEP_BYTES * len(scripts)
    result = await ctx.exec(f"pf_mark={marker}\n{script}", short=True, keep_bytes=limit)
    # For each script, the stream has its stdout, the marker with its exit code, its stderr, and the
    # marker again.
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
        results[-1] = replace(results[-1], stderr=result.stderr.rstrip(b"\n"))
    return [] if result.truncated else results


@lru_cache(maxsize=64)
def join_scripts(scripts: tuple[str, ...]) -> str:
    """Combine scripts into one, sending common suffixes only once for the sake of slow links.

    Each runs in its own subshell, except for those that can share one, which must come last.
    """
    suffixes: dict[str, str] = {}  # the shell variable that holds each common suffix
    lines: list[str] = []
    shared: list[str] = []
    for index, script in enumerate(scripts):
        # Use a suffix that is already in a variable, or find one that the next scripts share.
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
    batch = _SMALL_BATCH if len(scripts) <= _MAX_UNJOINED else _LARGE_BATCH
    return _REPORT + batch.format(lines="\n\n".join(lines), join_writes=join_writes(1024 * 1024))


def _common_suffix(first: str, second: str) -> str:
    """Return the longest common suffix that consists of whole lines."""
    # Find the length by binary search, then drop the first line, which may be partial.
    low, high = 0, min(len(first), len(second))
    while low < high:
        middle = (low + high + 1) // 2
        if first.endswith(second[-middle:]):
            low = middle
        else:
            high = middle - 1
    return first[len(first) - low :].partition("\n")[2]
