"""The NDJSON messages between the main process and a worker.

Events have the same form as in the record. A worker exits at the end of its input.
"""

from __future__ import annotations

import pickle
from collections.abc import Callable
from typing import Literal, TypeAlias

import msgspec

from preflight.engine.run_config import RunConfig
from preflight.events import AnyEvent, By, Event, to_json
from preflight.plan.planner import TargetPlan

Method: TypeAlias = Literal[
    "admit",
    "offer",
    "edited_source",
    "acquire",
    "release",
    "arrive",
    "wait",
    "take_turn",
    "end_turn",
    "before_check",
    "before_change",
    "adopt",
    "due_items",
    "unfinished",
]


class WorkerSetup(msgspec.Struct, frozen=True, kw_only=True):
    """The data that a worker starts from, pickled in :class:`Start`.

    ``folder`` is its working directory, and ``secrets`` are the values to mask from the start.
    """

    config: RunConfig
    plans: list[TargetPlan]
    folder: str
    secrets: list[str]
    debug: bool = False


class _Message(msgspec.Struct, frozen=True, kw_only=True, tag_field="type", omit_defaults=True):
    pass


class Start(_Message, frozen=True, kw_only=True, tag="start"):
    """The first message to a worker."""

    setup: bytes


class Begin(_Message, frozen=True, kw_only=True, tag="begin"):
    """Start a target, which already holds a concurrency slot."""

    target: str


class CheckHealth(_Message, frozen=True, kw_only=True, tag="check_health"):
    """Evaluate the health of a finished target. :class:`HealthDone` follows its events."""

    target: str


class HealthDone(_Message, frozen=True, kw_only=True, tag="health_done"):
    """The end of a :class:`CheckHealth`."""

    target: str


class Cancel(_Message, frozen=True, kw_only=True, tag="cancel"):
    """Cancel everything at and below ``path``."""

    path: str
    by: By
    kill: bool = False


class ShowWire(_Message, frozen=True, kw_only=True, tag="show_wire"):
    """Emit an event for every plugin frame from now on."""


class Call(_Message, frozen=True, kw_only=True, tag="call"):
    """A target's call to the limiter, the barriers or the state store of the main process.

    The asynchronous methods are answered with a :class:`Reply`.
    """

    method: Method
    target: str
    task: str = ""
    limit: int = 0
    items: tuple[tuple[int, str], ...] = ()
    paths: tuple[tuple[int, str], ...] = ()
    data: bytes = b""  # a further argument as JSON, since a call must be hashable


class Reply(_Message, frozen=True, kw_only=True, tag="reply"):
    """The result of a :class:`Call`."""

    call: Call
    result: object = None


class Hide(_Message, frozen=True, kw_only=True, tag="hide"):
    """Mask a secret that the worker has just learned."""

    secret: str


class Crash(_Message, frozen=True, kw_only=True, tag="crash"):
    """An internal error ended a target's run. ``detail`` is the traceback."""

    target: str
    error: str
    detail: str


ToWorker: TypeAlias = Start | Begin | CheckHealth | Cancel | ShowWire | Reply
FromWorker: TypeAlias = Call | Hide | Crash | HealthDone

decode_to_worker: Callable[[bytes], ToWorker] = msgspec.json.Decoder(ToWorker).decode
decode_from_worker: Callable[[bytes], FromWorker | AnyEvent] = msgspec.json.Decoder(
    FromWorker | AnyEvent
).decode


def encode_setup(setup: WorkerSetup) -> bytes:
    """Encode the first message to a worker."""
    return encode(Start(setup=pickle.dumps(setup)))


def encode(message: ToWorker | FromWorker | Event) -> bytes:
    """Encode a message as one line."""
    return to_json(message) + b"\n"
