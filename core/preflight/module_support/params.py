"""Shared param types, and conversion of rendered params with readable errors."""

from __future__ import annotations

import re
import shlex
from collections.abc import Generator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Annotated, Literal, TypeVar

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError, Reason
from preflight.interfaces.module import TaskContext
from preflight.parsing.modes import EXPECTED_MODE, SYMBOLIC_MODE
from preflight.parsing.nested import as_dict, json_pointer
from preflight.parsing.text_file import MISTYPED, UNEXPANDED, decode, read_limited
from preflight.project.playbook.model import resolve_source, users_folder
from preflight.project.playbook.source_hints import missing_source_hint
from preflight.project.schema import lists_as_text, omit_empty, omit_none, violations
from preflight.system import packed

Scalar = str | int | float | bool
"""A YAML scalar that is used as text: ``8080``, ``"8080"`` or ``true``."""
Path_ = Annotated[
    str,
    Meta(
        pattern=rf"^(?!{MISTYPED}|{UNEXPANDED})[^~\x00][^\x00]*$",
        description="a path without ~, %NAME% or $NAME, which are not expanded",
    ),
]
"""A path on the target."""
ControllerPath = Annotated[
    str,
    Meta(pattern=rf"^(?!{MISTYPED})[^\x00]+$", description="a non-empty path"),
]
"""A path on the controller, absolute or relative to the playbook."""
Mode = Annotated[
    str, Meta(pattern=rf"^((0o?)?[0-7]{{3,4}}|{SYMBOLIC_MODE})$", description=EXPECTED_MODE)
]
Account = (
    Annotated[str, Meta(pattern=r"^[^:\x00]+$", description="a name or ID without a colon")] | int
)
"""The name or ID of a user or group."""
Access = dict[str, Literal["read", "modify", "full"]]
"""The minimum access that each Windows account or group must have."""

_JSON_HINT = ": for JSON, write {{ … | tojson }}"
T = TypeVar("T", bound=msgspec.Struct)


def bind(args: Mapping[str, object], kind: type[T]) -> T:
    """Convert rendered params to ``kind``, parsing numbers and booleans from text.

    An optional param is unset if it is ``None``, or an empty text that it cannot be. Raises
    :class:`ModuleError` with ``Reason.INVALID_PARAMS``.
    """
    if lists_as_text(args):
        raise invalid(describe_violations(args, kind, templates=False))
    with suppress(msgspec.ValidationError):
        return msgspec.convert(dict(args), kind, strict=False)
    args = as_dict(omit_none(omit_empty(dict(args), kind), kind))
    try:
        return msgspec.convert(args, kind, strict=False)
    except msgspec.ValidationError as exc:
        raise invalid(describe_violations(args, kind, templates=False) or str(exc)) from exc


def describe_violations(
    args: Mapping[str, object], kind: type[msgspec.Struct], *, templates: bool
) -> str:
    """Describe how the params violate ``kind``; ``templates`` allows unrendered values."""
    errors = violations(omit_none(dict(args), kind), kind, templates=templates)
    errors += lists_as_text(args)
    return "; ".join(
        f"{json_pointer(error.path)[1:]} {error.message}".strip()
        + (_JSON_HINT if error.needs_text else "")
        for error in errors
    )


@contextmanager
def source_file(
    param: str, name: str, ctx: TaskContext, *, templates: tuple[str, ...] = ()
) -> Generator[Path]:
    """Yield the path of a file on the controller, and report read errors as an invalid param."""
    try:
        yield ctx.source_path(name)
    except OSError as exc:
        folders = ctx.source_folders or [ctx.folder]
        source = f"{param} {name!r} on the controller (relative to {users_folder(folders)})"
        is_missing = not packed.exists(resolve_source(name, folders))
        hint = missing_source_hint(param, name, folders, templates) if is_missing else ""
        raise invalid(f"cannot read {source}: {exc.strerror or exc}{hint}") from exc


async def source_text(param: str, name: str, ctx: TaskContext) -> str:
    """Return the text of the file on the controller that a param names."""
    try:
        with source_file(param, name, ctx) as path:
            return decode(await ctx.transfers.sources.read(path, read_limited))
    except UnicodeDecodeError as exc:
        raise invalid(f"{param} {name} is not UTF-8: save it as UTF-8") from exc


def invalid(message: str) -> ModuleError:
    return ModuleError(message, Reason.INVALID_PARAMS)


def unsupported_on_windows(name: str) -> ModuleError:
    """Return the error for a param that Windows does not support."""
    message = f"{name} is not supported on Windows: leave it out"
    return invalid(f"{message}, or add when: facts.os.family != 'windows'")


def reject_permissions(params: msgspec.Struct) -> None:
    """Reject a POSIX mode, owner or group on a Windows target."""
    for name in ("mode", "owner", "group"):
        if getattr(params, name, None) is not None:
            raise unsupported_on_windows(name)


def refuse_windows_params(params: msgspec.Struct, *names: str) -> None:
    """Reject the named params, which only Windows supports, unless they have their defaults."""
    for field in msgspec.structs.fields(params):
        if field.name in names and getattr(params, field.name) != field.default:
            message = f"{field.name} is supported only on Windows: leave it out"
            raise invalid(f"{message}, or add when: facts.os.family == 'windows'")


def validate_access(access: Access, *, only: bool) -> None:
    """Raise ``ValueError`` if nobody could manage the path afterwards."""
    if only and "full" not in access.values():
        fix = "add Administrators: full and SYSTEM: full to access"
        raise ValueError(f"only_access would leave no account with full access: {fix}")


def refuse_access(access: Access) -> None:
    """Reject the ``access`` param on a POSIX target."""
    if access:
        raise invalid("access works only on Windows: use mode, owner and group")


def refuse_windows_path(name: str, path: str) -> None:
    """Reject a Windows path, which POSIX would accept as an odd relative name."""
    if is_windows_path(path):
        message = f"{name} {path!r} is a Windows path, but this target does not run Windows"
        raise invalid(f"{message}: add when: facts.os.family == 'windows'")


def is_windows_path(path: str) -> bool:
    r"""Return whether this is an absolute Windows path, like ``C:\a`` or ``\\server\share``."""
    return re.match(r"[A-Za-z]:[\\/]|\\\\", path) is not None


def quote_path(path: str) -> str:
    """Quote a path for a POSIX shell, so that it cannot be mistaken for an option either."""
    return shlex.quote(path if path.startswith("/") else f"./{path}")


def as_text(value: Scalar) -> str:
    """Format a scalar as YAML would."""
    if isinstance(value, bool):
        return "true" if value else "false"
    return str(value)
