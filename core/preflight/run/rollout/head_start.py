"""Choose the targets that may start changing while others are still in their first check.

This *head start* exists only under ``--waves rest --soak 0``. ``driver.py`` asks ``ready`` whom to
*call*, that is, whom to let begin.

A head start must not cost another target its change. If all targets had waited for the last check,
as many as the concurrency allows would have begun before any could fail. That many therefore begin
whatever happens, and failures hold back only the targets after them.
"""

from __future__ import annotations

from preflight.run.rollout.members import IN_ROUND, WAITING, Member, Members, State
from preflight.run.rollout.outcome import failed_checks


class HeadStart:
    """Chooses the targets to call. The rollout adds them to ``called``."""

    def __init__(self, members: Members, concurrency: int, max_failed: int) -> None:
        self._members = members
        self._concurrency = concurrency
        self._max_failed = max_failed
        self.called: set[Member] = set()

    def ready(self) -> list[Member]:
        """Return the checked targets that may begin now, the healthiest first."""
        count = self._members.count
        # How many more targets are guaranteed to begin, even after failures.
        unused_slots = max(0, self._concurrency - len(self.called))
        has_trouble = count(State.FAILED) > self._max_failed or count(State.IN_DOUBT)
        room = unused_slots if has_trouble else self._concurrency - count(*IN_ROUND)
        queue = self._members.having(State.QUEUED)
        if count(State.CHECKING) and count(*WAITING) > unused_slots:
            # Rule 3: one that stays unhealthy counts as failed, and would hold back healthy ones.
            queue = [member for member in queue if not member.is_unhealthy_or_unknown]
        return sorted(queue, key=lambda member: len(failed_checks(member.health)))[:room]
