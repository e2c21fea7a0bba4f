"""State modules that consist of a PowerShell check script and an apply script."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import cache
from typing import TypeVar

import msgspec

from preflight.events import Change
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource
from preflight.interfaces.target import Script
from preflight.module_support.base import Applied, Diff, StateModule
from preflight.module_support.by_runtime import WINDOWS
from preflight.module_support.windows.loading import convert_result, load_script

ON_WINDOWS = Requirements(runtimes=frozenset({WINDOWS}))
BATCHABLE_ON_WINDOWS = Requirements(runtimes=frozenset({WINDOWS}), batchable=True)

P = TypeVar("P")
S = TypeVar("S", bound=msgspec.Struct)


class ScriptedModule(StateModule[P, S]):
    """Inspects with ``<name>-check.ps1``, compares in Python, and runs ``<name>-apply.ps1``.

    ``query`` builds the params of the check script, whose result is converted to ``state``. The
    ``steps`` of the diff are the params of the apply script, which may return ``restart = $true``.

    ``account`` names the account that the check script looks up. If an earlier task of a dry run
    would change that account, and so may create it, the script gets ``account_may_be_new``.
    """

    def __init__(
        self,
        name: str,
        *,
        bind: Callable[[Args], P],
        query: Callable[[P], Mapping[str, object]],
        state: type[S],
        diff: Callable[[P, S], Diff],
        title: Callable[[P], str],
        resource: Callable[[P, S], Resource],
        is_free_text: Callable[[P, Change], bool] = lambda _params, _change: False,
        account: Callable[[P], str] = lambda _params: "",
    ) -> None:
        self._name = name
        self._bind = bind
        self._query = query
        self._state = state
        self._diff = diff
        self._title = title
        self._resource = resource
        self._is_free_text = is_free_text
        self._account = account

    def bind(self, args: Args) -> P:
        return self._bind(args)

    def title(self, params: P) -> str:
        return self._title(params)

    def resources(self, params: P, state: S) -> Sequence[Resource]:
        """Return the managed resource in lower case, because Windows names ignore case."""
        return [tuple(part.lower() for part in self._resource(params, state))]

    def is_free_text(self, params: P, change: Change, /) -> bool:
        return self._is_free_text(params, change)

    async def inspect(self, params: P, ctx: TaskContext) -> S:
        query = self._query(params)
        if _would_change_account(self._account(params), ctx):
            query = {**query, "account_may_be_new": True}
        return await run_check(self._name, query, self._state, ctx)

    def diff(self, params: P, state: S) -> Diff:
        return self._diff(params, state)

    async def change(self, params: P, _state: S, diff: Diff, ctx: TaskContext, /) -> Applied[S]:
        """Run the apply script and then the check script, in one round trip."""
        request = {"steps": msgspec.to_builtins(diff.steps), "query": self._query(params)}
        result = await ctx.call(_apply_and_check(self._name), request, stream=True)
        state = result["state"]
        return Applied(
            state=None if state is None else convert_result(self._name, state, self._state),
            needs_reboot=bool(result["restart"]),
        )


def _would_change_account(account: str, ctx: TaskContext) -> bool:
    """The diff of a local account has its bare name, without the computer's."""
    name = account.rpartition("\\")[2].lower()
    return bool(name) and any(change.path.lower() == name for change in ctx.unapplied)


async def run_check(name: str, query: Mapping[str, object], state: type[S], ctx: TaskContext) -> S:
    """Call ``<name>-check.ps1`` and convert its result to ``state``."""
    return convert_result(name, await ctx.call(script(f"{name}-check"), query), state)


def script(name: str) -> Script:
    return load_script("preflight.modules.windows", name)


@cache
def _apply_and_check(name: str) -> Script:
    text = script("apply-and-verify").text
    for phase in ("apply", "check"):
        text = text.replace(f"'<{phase} script>'", script(f"{name}-{phase}").text)
    return Script(name=f"{name}-apply-and-verify", text=text)
