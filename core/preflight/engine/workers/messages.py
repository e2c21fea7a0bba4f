"""The NDJSON messages between the main process and a worker.

Events have the same form as in the record. A worker exits at the end of its input.
"""

from __future__ import annotations

import pickle
from collections.abc import Callable, Mapping
from typing import Literal, TypeAlias

import msgspec

from preflight.engine.run_config import RunConfig
from preflight.events import AnyEvent, By, Diagnostic, Event, to_json
from preflight.notes.answers import NotedHandler
from preflight.run.rollout.gate import FirstCheckResult, Sources, Stage, TaskChange
from preflight.run.sudo.messages import SudoNeed, SudoReply, SudoResult
from preflight.templating.inventory import Question

Method: TypeAlias = Literal[
    "admit",
    "report",
    "begin",
    "may_await_change",
    "ask",
    "acquire",
    "release",
    "arrive",
    "wait",
    "take_turn",
    "end_turn",
    "before_check",
    "before_change",
    "wait_for_record",
    "found_done",
    "adopt",
    "due_items",
    "triggers",
    "unfinished",
    "applied_by_others",
    "release_target",
    "claim_target",
    "before_lock_wait",
    "objection",
    "withdraw",
]


class WorkerSetup(msgspec.Struct, frozen=True, kw_only=True):
    """The data that a worker starts from, pickled in :class:`Start`.

    ``folder`` is its working directory, and ``secrets`` are the values to mask from the start.
    """

    config: RunConfig
    folder: str
    secrets: list[str]
    debug: bool = False


class _Message(msgspec.Struct, frozen=True, kw_only=True, tag_field="type", omit_defaults=True):
    pass


class Start(_Message, frozen=True, kw_only=True, tag="start"):
    """The first message to a worker."""

    setup: bytes


class Ready(_Message, frozen=True, kw_only=True, tag="ready"):
    """The answer to :class:`Start`: the worker can run targets."""


class Plan(_Message, frozen=True, kw_only=True, tag="plan"):
    """The plan of a target that the worker is about to get, and further ``secrets`` to mask."""

    pickled: bytes
    has_inventory: bool
    secrets: list[str] = []


class Begin(_Message, frozen=True, kw_only=True, tag="begin"):
    """Start a target, which already holds a concurrency slot."""

    target: str


class CheckHealth(_Message, frozen=True, kw_only=True, tag="check_health"):
    """Evaluate the health of a finished target. :class:`HealthDone` follows its events."""

    target: str
    retries_connection: bool = False
    ends_soak: bool = False
    is_repeat: bool = False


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


class Call(_Message, frozen=True, tag="call"):
    """A target's call to the limiter, barriers, rollout or state store of the main process.

    It sets the arguments that its method takes. An asynchronous method has an ``id``, and gets a
    :class:`Reply` unless ``withdraw`` cancels the call with that id.
    """

    method: Method
    target: str
    task: str = ""
    id: int = 0
    limit: int = 0
    stage: Stage = "connect"
    first_check: FirstCheckResult | None = None
    change: TaskChange | None = None
    sources: Sources = {}
    items: Mapping[int, str] = {}
    noted: NotedHandler = NotedHandler()
    paths: Mapping[int, str] = {}


class Reply(_Message, frozen=True, kw_only=True, tag="reply"):
    """The result of the :class:`Call` with this ``id``."""

    id: int
    result: object = None


class Hide(_Message, frozen=True, kw_only=True, tag="hide"):
    """Mask a secret that a worker has just learned. The main process tells its local workers."""

    secret: str


class HideParam(_Message, frozen=True, kw_only=True, tag="hide_param"):
    """A worker has masked a plugin's param, so an ``-e`` with this value must not be stored."""

    value: str


class ReadSecret(_Message, frozen=True, kw_only=True, tag="read_secret"):
    """Ask for a secret that the worker lacks. The main process may prompt."""

    name: str


class SecretValue(_Message, frozen=True, kw_only=True, tag="secret_value"):
    """The answer to :class:`ReadSecret`."""

    value: bytes = b""
    error: str = ""
    is_config_error: bool = False


class ReadInventory(_Message, frozen=True, kw_only=True, tag="read_inventory"):
    """Ask what a template wants to know about ``groups`` or ``hostvars``."""

    question: Question


class InventoryAnswer(_Message, frozen=True, kw_only=True, tag="inventory_answer"):
    """The answer to :class:`ReadInventory`. JSON would change the types of keys and dates."""

    pickled: bytes


class Notice(_Message, frozen=True, kw_only=True, tag="notice"):
    """A diagnostic that the run shows once, however many workers send it."""

    event: Diagnostic


class Crash(_Message, frozen=True, kw_only=True, tag="crash"):
    """An internal error ended a target's run. ``detail`` is the traceback."""

    target: str
    error: str
    detail: str


ToWorker: TypeAlias = (
    Start
    | Plan
    | InventoryAnswer
    | Begin
    | CheckHealth
    | Cancel
    | ShowWire
    | Reply
    | Hide
    | SecretValue
    | SudoReply
)
FromWorker: TypeAlias = (
    Ready
    | Call
    | Hide
    | HideParam
    | ReadSecret
    | ReadInventory
    | Notice
    | Crash
    | HealthDone
    | SudoNeed
    | SudoResult
)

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
