"""The plugin SDK: ``serve`` a module that implements ``check`` and ``apply``.

Needs only the standard library. Test helpers are in ``preflight_sdk.testing``. Messages that the
SDK sends to the host end up in wire traces, so list any that you reword in the host's
``preflight.plugins.verify.sdk_messages``.
"""

from __future__ import annotations

from preflight_sdk.context import Context
from preflight_sdk.editor import FileEditor
from preflight_sdk.errors import (
    Cancelled,
    CommandFailed,
    ConnectionLost,
    Denied,
    HandleError,
    InvalidParams,
    MessageTooLarge,
    NotFound,
    OpTimeout,
)
from preflight_sdk.handle import Handle
from preflight_sdk.results import (
    ApplyResult,
    Change,
    CheckResult,
    Finding,
    Inventory,
    Item,
    RunInfo,
    RunResult,
    TargetInfo,
    ValidateResult,
)
from preflight_sdk.serve import serve

__all__ = [
    "ApplyResult",
    "Cancelled",
    "Change",
    "CheckResult",
    "CommandFailed",
    "ConnectionLost",
    "Context",
    "Denied",
    "FileEditor",
    "Finding",
    "Handle",
    "HandleError",
    "InvalidParams",
    "Inventory",
    "Item",
    "MessageTooLarge",
    "NotFound",
    "OpTimeout",
    "RunInfo",
    "RunResult",
    "TargetInfo",
    "ValidateResult",
    "serve",
]
