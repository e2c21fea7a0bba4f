"""Scenarios for become, results, file errors, copies, shared work, masking and validation."""

from __future__ import annotations

import os
from collections.abc import Callable

import msgspec

from preflight.parsing.nested import as_dict
from preflight.plugins.extensions import (
    BECOME,
    COPY,
    FILE_ERRORS,
    FILES,
    FORWARD,
    MASKING,
    RESULTS,
    RUN_DATA,
    RUN_TOKEN,
    VALIDATE,
    CopyParams,
)
from preflight.plugins.files import DENIED
from preflight.plugins.launch import RunData
from preflight.plugins.protocol import Response, TaskProgressParams
from preflight.plugins.results import read_details
from preflight.plugins.validate_call import ValidateResponse
from preflight.plugins.verify.conversation import (
    RESPONSE_TIMEOUT_S,
    TARGET,
    ConformanceError,
    Conversation,
    Frame,
)
from preflight.plugins.verify.forwarding import FORWARD_METHODS, read_params
from preflight.plugins.verify.kit import Kit, NotApplicableError, Scenario


def become(kit: Kit) -> None:
    """Check and apply with an account."""
    _require(kit, BECOME)
    params = {**kit.params, "become": {"user": kit.subject.become_user or "root"}}
    with kit.ready(capabilities=[BECOME]) as conversation:
        for method in ("check", "apply"):
            if error := conversation.call(method, params).error:
                raise ConformanceError(f"{method} with become failed: {error}")


def results(kit: Kit) -> None:
    """Read the results and the progress of a check and an apply as the host does."""
    _require(kit, RESULTS)
    with kit.ready() as conversation:
        for method in ("check", "apply"):
            result = conversation.call(method, kit.params).result
            try:
                read_details(msgspec.convert(_without_nulls(result), Response))
                for params in conversation.task_progress:
                    msgspec.convert(_without_nulls(params), TaskProgressParams)
            except ValueError as exc:
                raise ConformanceError(f"the result or progress of {method}: {exc}") from exc


def denied_file(kit: Kit) -> None:
    """Deny every read, and see whether the plugin writes over such a file."""
    _require(kit, FILE_ERRORS)
    if not (path := _overwritten(kit, DENIED)):
        return
    if _overwritten(kit, ""):  # it was written for hosts whose errors all look alike
        raise NotApplicableError(
            f"it takes any failed read for a missing file, and so overwrites an unreadable {path}: "
            "catch only NotFound"
        )
    raise ConformanceError(f"it overwrote {path}, although reading it was denied")


def copies(kit: Kit) -> None:
    """Look at the params of each compare and copy."""
    _require(kit, COPY)
    with kit.ready() as conversation:
        for method in ("check", "apply"):
            for op in _operations(conversation, kit, method, conversation.serve)[0]:
                if (method, op["method"]) == ("check", "copy"):
                    raise ConformanceError("check uses copy, which changes the target: use compare")
                if op["method"] in ("compare", "copy"):
                    _validate_copy(op, has_files=kit.offers(FILES))


def run_token(kit: Kit) -> None:
    """Check the same target from two processes of one run, as two targets would."""
    _require(kit, RUN_TOKEN)
    _require(kit, RUN_DATA)
    run = RunData(id="verify")
    answers: list[str] = []
    for _ in range(2):
        with kit.ready(run=run, capabilities=[RUN_TOKEN]) as conversation:
            response = conversation.call("check", kit.params)
            needs_change = response.result.get("needs_change")
            answers.append(response.error or f"needs_change: {str(needs_change).lower()}")
    if answers[0] != answers[1]:
        raise ConformanceError(
            f"a second process of the run answered {answers[1]!r}, the first {answers[0]!r}: "
            "shared work runs only once, so use nothing but its result"
        )


def masks(kit: Kit) -> None:
    """Look at each ``mask`` of a check and an apply."""
    _require(kit, MASKING)
    with kit.ready() as conversation:
        for method in ("check", "apply"):
            conversation.call(method, kit.params)
        if conversation.mask_mistake:
            raise ConformanceError(conversation.mask_mistake)


def forwards(kit: Kit) -> None:
    """Look at the params of each forward and close_forward."""
    _require(kit, FORWARD)
    with kit.ready() as conversation:
        for method in ("check", "apply"):
            for op in _operations(conversation, kit, method, conversation.serve)[0]:
                if (name := str(op["method"])) in FORWARD_METHODS:
                    try:
                        read_params(name, as_dict(op.get("params")))
                    except ValueError as exc:
                        raise ConformanceError(f"{name}: {exc}") from exc


def validates(kit: Kit) -> None:
    """Call ``validate`` as the host does, before any ``configure`` and without a target."""
    _require(kit, VALIDATE)
    params = {"args": kit.args or {}, "config": kit.config, "unknown_params": list[str]()}
    with kit.start() as conversation:
        conversation.initialize(capabilities=[VALIDATE], target=dict.fromkeys(TARGET, ""))
        outcome = conversation.call("validate", params, hold_at=1)
        if outcome.op_count:
            raise ConformanceError("validate sent an operation, although it has no target")
        if outcome.error:
            raise ConformanceError(f"validate failed: {outcome.error}")
        try:
            msgspec.convert(_without_nulls(outcome.result), ValidateResponse)
        except ValueError as exc:
            raise ConformanceError(f"the result of validate: {exc}") from exc


def _validate_copy(op: Frame, *, has_files: bool) -> None:
    try:
        params = msgspec.convert(_without_nulls(as_dict(op.get("params"))), CopyParams)
    except ValueError as exc:
        raise ConformanceError(f"{op['method']}: {exc}") from exc
    if not has_files and not os.path.isabs(params.source or ""):
        raise ConformanceError(f"{op['method']}: source {params.source!r} is not absolute")


def _overwritten(kit: Kit, kind: str) -> str:
    """Fail each read with this kind of error. Return a file that is then written, if any."""
    unread: set[str] = set()
    with kit.ready() as conversation:

        def serve(op: Frame) -> None:
            if op["method"] == "get_file":
                unread.add(_path(op))
                conversation.send_error(op, -32000, "can't read the file", kind)
            else:
                conversation.serve(op)

        _, result = _operations(conversation, kit, "check", serve)
        if result.get("error") or not result.get("needs_change"):
            return ""
        ops, _ = _operations(conversation, kit, "apply", serve)
    written = {_path(op) for op in ops if op["method"] == "put_file"}
    return min(written & unread, default="")


def _operations(
    conversation: Conversation, kit: Kit, method: str, serve: Callable[[Frame], None]
) -> tuple[list[Frame], Frame]:
    """Make a call, and return its operations and its result."""
    id = conversation.send_request(method, kit.params)
    ops: list[Frame] = []

    def record(op: Frame) -> None:
        ops.append(op)
        serve(op)

    if response := conversation.serve_until_response(id, record):
        return ops, as_dict(response.get("result"))
    raise ConformanceError(f"no response to {method} within {RESPONSE_TIMEOUT_S:g} s")


def _path(op: Frame) -> str:
    return str(as_dict(op.get("params")).get("path"))


def _without_nulls(values: Frame) -> Frame:
    return {name: value for name, value in values.items() if value is not None}


def _require(kit: Kit, capability: str) -> None:
    if not kit.offers(capability):
        raise NotApplicableError(f"the plugin does not offer {capability}")


SCENARIOS: dict[str, Scenario] = {
    "V2-EX-01": become,
    "V2-EX-02": results,
    "V2-EX-03": denied_file,
    "V2-EX-04": copies,
    "V2-EX-05": run_token,
    "V2-EX-06": masks,
    "V2-EX-07": forwards,
    "V2-EX-09": validates,
}
