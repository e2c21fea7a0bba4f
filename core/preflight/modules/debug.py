"""Prints a message or the value of a variable.

```yaml
- debug: {msg: "{{ target.name }} runs {{ facts.os.name }}"}
- debug: {var: facts.os}
```

The text appears even without `-v`, with any
[secrets](../secrets.md#which-secrets-are-masked-in-the-output) masked. The task changes nothing, so
it also runs in a dry run and needs no approval in a review.
"""

from __future__ import annotations

import json
from collections.abc import Callable

import msgspec

from preflight.events import Diagnostic
from preflight.interfaces.module import ApplyResult, Args, CheckResult, Requirements, TaskContext
from preflight.module_support.builtin import Builtin, Reader
from preflight.module_support.by_runtime import WITH_DEVICES
from preflight.module_support.effects import no_effects
from preflight.module_support.params import invalid
from preflight.parsing.nested import as_dict, as_list

_MAX_CHARS = 64 * 1024


class DebugParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    msg: object = None
    """The text to show, up to 65,536 characters. A list or a map is shown as JSON."""
    var: str | None = None
    """A variable or an expression to print with its value, instead of `msg`. Write it without
    `{{ }}`."""


def _validate(args: Args) -> None:
    if ("msg" in args) == (args.get("var") is not None):
        raise invalid("set either msg or var")


def _masked(value: object, mask: Callable[[str], str]) -> object:
    """Mask each string before JSON escapes it, after which a secret may not be recognised."""
    if entries := as_dict(value):
        return {mask(str(key)): _masked(entry, mask) for key, entry in entries.items()}
    if items := as_list(value):
        return [_masked(item, mask) for item in items]
    if isinstance(value, bytes):
        return "(binary data)"
    return mask(value) if isinstance(value, str) else value


def _format(value: object, ctx: TaskContext) -> str:
    value = _masked(value, ctx.mask)
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False, indent=2)


class DebugModule:
    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        _validate(args)
        lines = [
            f"{name}: {_format(value, ctx)}" for name, value in as_dict(args.get("var")).items()
        ]
        text = "\n".join(lines) or _format(args.get("msg"), ctx)
        if len(text) > _MAX_CHARS:
            text = f"{text[:_MAX_CHARS]}\nand {len(text) - _MAX_CHARS} more characters"
        summary, _, detail = text.partition("\n")
        target, task = ctx.target.name, ctx.task
        ctx.emit(Diagnostic(target=target, task=task, level="info", summary=summary, detail=detail))
        return CheckResult(needs_change=False, message=text)

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        return ApplyResult(message=(await self.check(args, ctx)).message, changed=False)


BUILTIN = Builtin(
    DebugParams,
    DebugModule(),
    Requirements(runtimes=WITH_DEVICES, replayable=True),
    _validate,
    category="checks",
    effects=no_effects,
    ansible={"debug": "{msg: Hello}"},
    param_hints={"verbosity": "remove it, and use 'when' or 'tags' to hide the text"},
    reader=Reader(only_reports=True, expressions=("var",)),
)
