"""One look at one target, through all its playbooks. A slow one lasts for several passes."""

from __future__ import annotations

import asyncio

from preflight.events.types import timestamp
from preflight.records.last_seen import Unjudged
from preflight.watch.applies import Applies
from preflight.watch.observation import Finding, Observation


class Visit:
    """``skipped`` says why what it saw does not count. ``unjudged`` is keyed by playbook."""

    def __init__(self, target: str, applies: Applies, *, is_health_only: bool) -> None:
        self.target = target
        self.applies = applies
        self.is_health_only = is_health_only
        self.observation = Observation()
        self.has_playbook = False
        self.is_checking_tasks = False
        self.stand_in: Visit | None = None  # judges the health while this one is stuck in a task
        self.skipped = ""
        self.unjudged: dict[str, Unjudged] = {}
        self.failed_applies: dict[str, str] = {}  # why the last one failed, by playbook
        self.ended = asyncio.Event()
        self._counted: dict[str, Finding | None] = {}

    @property
    def skip_reason(self) -> str:
        return "busy" if self.target in self.applies.busy else self.skipped

    @property
    def may_contact(self) -> bool:
        """A second refused login could lock the account."""
        return not (self.skip_reason or self.observation.is_unreachable)

    @property
    def is_complete(self) -> bool:
        return self.ended.is_set() and not self.is_health_only

    def give_up(self, playbook: str, detail: str) -> None:
        self.observation.gave_up(playbook, detail)
        if (found := self.observation.examined[playbook]) and found.kind == "unknown":
            self.unjudged[playbook] = Unjudged(found.detail, timestamp())

    def news(self) -> Observation:
        """Return what no pass has counted yet. One bad look must not count as two bad passes."""
        news = self.observation.without(self._counted)
        news.is_partial = not self.is_complete or self.observation.is_unreachable
        return news

    def mark_counted(self) -> None:
        self._counted = dict(self.observation.examined)
