"""The schemas of playbook and action files, as their authors write them.

The loader validates each file against these structs, and then builds the model in ``model.py``.
``preflight schema`` derives its JSON Schemas from them. The hints for unsupported keys are in
``key_errors.py``.
"""

from __future__ import annotations

from typing import Annotated

import msgspec
from msgspec import Meta

from preflight.parsing.nested import as_list
from preflight.project.rollout import RolloutOptions
from preflight.project.settings import Duration, GitReference
from preflight.templating.inputs import Input

_Condition = Annotated[str, Meta(description="a condition")]
Conditions = _Condition | bool | list[_Condition | bool] | None
"""One condition, or a list in which all must hold."""
_LoopVar = Annotated[
    str,
    Meta(
        pattern=r"^(?!(vars|facts|env|target|index|range)$)[a-z_][a-z0-9_]*$",
        description="an unreserved name of lowercase letters, digits and _",
    ),
]
_ResultName = Annotated[
    str,
    Meta(
        pattern=r"^(?!(vars|facts|env|target|item|index|range|secret|self)$)[A-Za-z_][A-Za-z0-9_]*$",
        description="an unreserved name of letters, digits and _",
    ),
]
_Throttle = Annotated[int, Meta(ge=0, description="a number of targets, or 0 for no limit")]
_Concurrency = Annotated[int, Meta(ge=1, le=1000, description="an integer from 1 to 1000")]
_Retries = Annotated[int, Meta(ge=0, le=100, description="an integer from 0 to 100")]
_ListTemplate = Annotated[str, Meta(pattern=r"\{\{", description="a template that yields a list")]


class _Defaults(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    become: bool | dict[str, object] | None = None


class _Plugin(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    config: dict[str, object] = {}


class RawPlaybook(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The schema of a playbook file."""

    name: str = ""
    description: str = ""
    targets: list[str] | str = []
    one_off: bool = False
    defaults: _Defaults = _Defaults()
    become: bool | dict[str, object] | None = None
    vars: dict[str, object] | None = None
    plugins: dict[str, _Plugin] = {}
    rollout: RolloutOptions = RolloutOptions()
    imports: list[str] = msgspec.field(name="import", default_factory=list[str])
    tasks: list[dict[str, object]] | None = None
    health: list[dict[str, object]] | None = None


class RawAction(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The schema of ``action.yml``."""

    tasks: list[dict[str, object]]
    name: str = ""
    version: str = ""
    description: str = ""
    author: str = ""
    defaults: _Defaults = _Defaults()
    inputs: dict[str, Input] = {}
    plugins: dict[str, GitReference] = {}


class RawTask(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The schema of a task, excluding the key that names a built-in module."""

    name: str = ""
    id: str = ""
    module: str = ""
    params: dict[str, object] = {}
    uses: str = ""
    arguments: dict[str, object] = msgspec.field(name="with", default_factory=dict[str, object])
    when: Conditions = None
    depends_on: list[str] | str = []
    on_change: list[str] | str = []
    tags: list[str] | str = []
    ignore_errors: bool = False
    ignore_warnings: list[str] | str = []
    always: bool = False
    become: bool | dict[str, object] | None = None
    timeout: Duration | None = None
    retries: _Retries = 0
    for_each: list[object] | _ListTemplate | None = None
    loop_var: _LoopVar = "item"
    concurrency: _Concurrency = 1
    barrier: bool = False
    background: bool = False
    throttle: _Throttle = 0
    register: _ResultName | None = None
    changed_when: Conditions = None
    failed_when: Conditions = None
    read_only: bool = False


TASK_KEYS = frozenset(RawTask.__struct_encode_fields__)


def split_names(value: object) -> list[str]:
    """Return the names in a list, or in a string that separates them with commas."""
    if isinstance(value, str):
        return [name.strip() for name in value.split(",") if name.strip()]
    return [name for name in as_list(value) if isinstance(name, str)]


class BecomeFields(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The keys of a ``become`` map."""

    enabled: bool = True
    user: str = ""
    password: str = ""
    method: str = ""
    share: str = ""
    load_profile: bool = False
