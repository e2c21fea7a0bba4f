"""Stops with an error unless your conditions are true.

```yaml
- name: Look for the videos
  stat: {path: /srv/films}
  register: films
- name: Check the machine
  assert:
    that:
      - facts.os.family == 'linux'
      - films.isdir
    fail_msg: mount the disk with the videos first
```

The task changes nothing, so it also runs in a dry run and needs no approval in a review.
"""

from __future__ import annotations

import re

import msgspec

from preflight.errors import ErrorParts, ModuleError, Reason
from preflight.interfaces.module import ApplyResult, Args, CheckResult, Requirements, TaskContext
from preflight.module_support.builtin import Builtin, Reader
from preflight.module_support.by_runtime import WITH_DEVICES
from preflight.module_support.effects import no_effects
from preflight.module_support.params import Scalar, as_text, bind, invalid
from preflight.parsing.nested import as_dict
from preflight.templating.scope import Scope
from preflight.templating.template import evaluate_condition
from preflight.warnings import Warn

_COMPARISON = re.compile(r"^[\w.]+ (?:[=!<>]=|[<>]|is (?:not )?defined$)")
_COMMAND_OUTPUT = re.compile(r"\.std(out|err)")  # it may be any text, such as "python >= 3.9"


class AssertParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    that: str | bool | list[str | bool]
    """A [condition](../playbooks.md#run-a-task-only-when-a-condition-is-true), or a list of
    conditions. The task fails at the first condition that is false."""
    fail_msg: Scalar | None = None
    """Advice to show when a condition is false."""
    success_msg: Scalar | None = None
    """The message to show when all conditions are true."""


def _bind(args: Args) -> AssertParams:
    params = bind({**args, "that": list(as_dict(args.get("that")))}, AssertParams)
    if not params.that:
        raise invalid("that needs a condition")
    return params


def _failure(condition: str, params: AssertParams) -> ModuleError:
    if params.fail_msg is None:
        return ModuleError(f"{condition} is false", Reason.ASSERTION_FAILED)
    advice = as_text(params.fail_msg)
    error = ModuleError(f"{condition} is false: {advice}", Reason.ASSERTION_FAILED)
    return error.with_parts(ErrorParts(cause=advice))


class AssertModule:
    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        params = _bind(args)
        for condition, value in as_dict(args["that"]).items():
            if isinstance(value, list | dict):  # a list of false conditions would count as true
                raise invalid(
                    f"{condition} is a list or a map: test its length, or list conditions"
                )
            if isinstance(value, str) and _COMPARISON.search(value) and value not in condition:
                ctx.warn(
                    Warn.CONSTANT_CONDITION.saying(
                        f"{condition} is a string, which is not evaluated: "
                        "list the conditions here, or compare the string with ''",
                        is_advisory=bool(_COMMAND_OUTPUT.search(condition)),
                    )
                )
            # The value may come from the target, so it is tested as data.
            if not evaluate_condition("value", Scope(item={"value": value})):
                raise _failure(condition, params)
        message = "all conditions hold" if params.success_msg is None else params.success_msg
        return CheckResult(needs_change=False, message=as_text(message))

    async def apply(self, args: Args, ctx: TaskContext) -> ApplyResult:
        return ApplyResult(message=(await self.check(args, ctx)).message, changed=False)


BUILTIN = Builtin(
    AssertParams,
    AssertModule(),
    Requirements(runtimes=WITH_DEVICES, replayable=True),
    _bind,
    category="checks",
    effects=no_effects,
    ansible={
        "assert": "{that: [facts.os.family == 'linux']}",
        "fail": "{that: false, fail_msg: this machine is not supported}",
    },
    param_hints={"msg": "write `fail_msg: the reason`", "quiet": "remove it: success is quiet"},
    reader=Reader(only_reports=True, expressions=("that",), conditions=("that",)),
)
