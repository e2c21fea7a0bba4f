"""Send a worker the plan of each target that it gets, without the inventory.

Targets share most of their tasks and variables. Each side keeps its pickle memo from one plan to
the next, so shared objects are sent once, and are shared in the worker too.
"""

from __future__ import annotations

import io
import pickle
from collections.abc import Callable, Iterable

from msgspec.structs import replace

from preflight.engine.workers.messages import Plan
from preflight.parsing.nested import as_list
from preflight.plan.planner import TargetPlan
from preflight.templating.inventory import Answer, KeyPath, Memory, Question


class PlanWriter:
    """Encodes the plans for one worker."""

    def __init__(self) -> None:
        self._buffer = io.BytesIO()
        self._pickler = pickle.Pickler(self._buffer)

    def message(self, plan: TargetPlan, secrets: Iterable[str] = ()) -> Plan:
        self._buffer.seek(0)
        self._buffer.truncate()
        self._pickler.dump(replace(plan, inventory=None))
        has_inventory = plan.inventory is not None
        return Plan(
            pickled=self._buffer.getvalue(), has_inventory=has_inventory, secrets=[*secrets]
        )


class PlanReader:
    """Decodes the messages of a :class:`PlanWriter`. ``ask`` reaches the main process."""

    def __init__(self, ask: Callable[[Question], Answer]) -> None:
        self._buffer = io.BytesIO()
        self._unpickler = pickle.Unpickler(self._buffer)
        self._inventory = _RemoteInventory(ask)

    def plan(self, message: Plan) -> TargetPlan:
        self._buffer.seek(0)
        self._buffer.write(message.pickled)
        self._buffer.truncate()
        self._buffer.seek(0)
        plan: TargetPlan = self._unpickler.load()
        return replace(plan, inventory=self._inventory) if message.has_inventory else plan


class _RemoteInventory:
    """The ``Inventory`` of a worker, which asks each question once."""

    def __init__(self, ask: Callable[[Question], Answer]) -> None:
        self.memory = Memory()
        self._ask = ask
        self._answers: dict[Question, Answer] = {}

    def answer(self, question: Question) -> Answer:
        if question not in self._answers:
            self._answers[question] = self._ask(question)
        return self._answers[question]

    def candidates(self, path: KeyPath) -> Iterable[str]:
        return map(str, as_list(self.answer(Question("keys", path)).value))
