"""Decide what lost data means for the result of an ``apply``.

The apply fails if the plugin cannot have noticed the loss. If the plugin may have handled the
error, as one does that polls a service, its result stands with a warning. See
docs/plugins/protocol.md.

In a batch, a connection belongs to the item that its forward names. The connections of a forward
without an index are shared: they count for each result from then on, until the plugin starts anew
with another connection after a result.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from itertools import count
from typing import NamedTuple

from preflight.plugins.relay import Relay

_MAX_REASONS = 3


class Connection(NamedTuple):
    number: int  # in the order in which the plugin connected
    relay: Relay


class Verdict(NamedTuple):
    """The error of an apply that lost data, or else its warning. Both may be empty."""

    error: str = ""
    warning: str = ""


class Deliveries:
    """The connections of one call that applies."""

    def __init__(self) -> None:
        self._numbers = count()
        self._connections = defaultdict[int | None, list[Connection]](list)  # by item
        self._unreported: dict[int, Connection] = {}  # no verdict has told of their loss
        self._is_shared_claimed = False

    def add(self, index: int | None, relay: Relay) -> None:
        if index is None and self._is_shared_claimed:
            self.forget_shared()
        connection = Connection(next(self._numbers), relay)
        self._connections[index].append(connection)
        self._unreported[connection.number] = connection

    def forget_shared(self) -> None:
        """Let the shared connections that have ended count for no later result."""
        shared = self._connections[None]
        self._connections[None] = [each for each in shared if not each.relay.task.done()]
        self._is_shared_claimed = False

    def claim(self, index: int | None) -> list[Connection]:
        """Return the connections that count for the result of an item, or of the whole call."""
        if index is None:
            return sorted(each for group in self._connections.values() for each in group)
        self._is_shared_claimed = True
        return sorted([*self._connections[None], *self._connections.get(index, ())])

    def verdict(self, connections: list[Connection]) -> Verdict:
        """Judge the connections from :meth:`claim`."""
        for each in connections:
            if each.relay.has_lost_data:
                self._unreported.pop(each.number, None)
        lost = _losses(connections)
        if unnoticed := [relay for relay in lost if relay.is_unnoticed]:
            return Verdict(error=f"the data that the plugin sent was lost: {_reasons(unnoticed)}")
        return Verdict(warning=_warning(lost))

    def leftover_warning(self) -> str:
        """Return a warning about the data that was lost after its item's result, if any."""
        return _warning(_losses(list(self._unreported.values())))


def _losses(connections: list[Connection]) -> list[Relay]:
    """Return the relays that lost data, except those that the plugin has tried again."""
    lost: list[Relay] = []
    reached_later: set[str] = set()
    for _, relay in reversed(connections):
        is_cut_short = relay.is_connected and relay.is_unnoticed
        if relay.has_lost_data and (is_cut_short or relay.address not in reached_later):
            lost.append(relay)
        if relay.is_connected:
            reached_later.add(relay.address)
    return lost[::-1]


def _warning(lost: list[Relay]) -> str:
    if not lost:
        return ""
    return f"data that the plugin sent may not have arrived: {_reasons(lost)}"


def _reasons(relays: Iterable[Relay]) -> str:
    reasons = list(dict.fromkeys(relay.failure for relay in relays))
    return "; ".join(reasons[-_MAX_REASONS:])
