"""The messages that wait for one destination, and the order in which they are tried.

No message may block a later one, so each pass tries all of them, and only the notices about one
alert keep their order. Between passes at most two messages wait. The first stays as it is, since it
may have arrived without being confirmed; all later ones are gathered in the second.

A destination may refuse a message for its size, or for one notice in it. Such a message is sent in
halves, and those in halves again, until they are accepted or the notice at fault stands alone.

A message that is not accepted within 30 seconds is tried again after each pass, also after a
restart of the watcher. It is split if it is refused with HTTP 400, 413 or 422, or fails twice
without a clear cause.

A *notice* is one piece of news about one alert, and a *message* is a list of notices that are sent
together. In each *pass* (a polling cycle of ``watch``), ``alerts.py`` calls :func:`enqueue` and the
watcher calls :func:`deliver`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from typing import Literal, TypeAlias

from msgspec.structs import replace

from preflight.watch.messages import Message, Notice

Send: TypeAlias = Callable[[Message], Awaitable[None]]

_MAX_ENDED_ALERTS = 2  # of one target and kind, that began and ended while a destination was down
_MAX_REFUSED_NOTICES = 3  # of one message in one pass; after that, the destination seems down


class DeliveryError(Exception):
    """A message was not accepted. The text is safe to show.

    ``blame`` says whether the ``message`` is at fault, or the ``destination``, or ``either``.
    """

    def __init__(
        self, text: str, blame: Literal["message", "destination", "either"] = "either"
    ) -> None:
        super().__init__(text)
        self.blame = blame


def enqueue(queue: list[Message], notices: Sequence[Notice]) -> None:
    """Add the notices of a pass, as a message of their own."""
    _gather(queue)
    if notices:
        queue.append(Message.of(notices))


async def deliver(queue: list[Message], send: Send, on_sent: Callable[[], None]) -> str:
    """Send what the destination accepts, and return an error if anything is left.

    ``on_sent`` is called after each accepted message, when ``queue`` no longer holds it.
    """
    errors: list[str] = []
    held_back: set[str] = set()  # the alerts of which an earlier notice is still waiting
    for message in list(queue):

        def remove(sent: Sequence[Notice], message: Message = message) -> None:
            _set_notices(message, [notice for notice in message.notices if notice not in sent])
            queue[:] = [waiting for waiting in queue if waiting.notices]
            on_sent()

        try:
            await _send_in_parts(message, held_back, send, remove)
        except DeliveryError as exc:
            message.failures += 1
            errors.append(str(exc))
        held_back.update(notice.alert_id for notice in message.notices)
    _gather(queue)
    return errors[0] if errors else ""


async def _send_in_parts(
    message: Message, held_back: set[str], send: Send, remove: Callable[[Sequence[Notice]], None]
) -> None:
    """Send the notices that are not held back. Raises :class:`DeliveryError` if one is left."""
    ready = [notice for notice in message.notices if notice.alert_id not in held_back]
    # The size of a part is halved after a refusal, and doubled after a success.
    size = len(ready)
    refusals: list[DeliveryError] = []
    while ready and len(refusals) < _MAX_REFUSED_NOTICES:
        part = ready[:size]
        try:
            await _send_part(message if part == message.notices else Message.of(part), send)
        except DeliveryError as exc:
            # One failure without a clear cause is usually an outage, which splitting does not help.
            if exc.blame == "destination" or (exc.blame == "either" and not message.failures):
                raise
            if len(part) > 1:
                size = len(part) // 2
            else:
                # This one notice is refused. Skip the other notices of its alert, to keep their
                # order.
                refusals.append(exc)
                refused = part[0].alert_id
                ready = [notice for notice in ready if notice.alert_id != refused]
                # The next pass begins with the notices that have not been refused.
                others_first = sorted(message.notices, key=lambda each: each.alert_id == refused)
                _set_notices(message, others_first)
        else:
            ready, size = ready[len(part) :], 2 * len(part)
            remove(part)
    if refusals:
        raise refusals[0]


async def _send_part(part: Message, send: Send) -> None:
    """Send a message. A single notice that is refused goes again without its free text."""
    try:
        await send(part)
    except DeliveryError as exc:
        if exc.blame != "message" or len(part.notices) > 1 or not part.notices[0].detail:
            raise
        await send(Message.of([replace(part.notices[0], detail="")]))


def _set_notices(message: Message, notices: list[Notice]) -> None:
    if notices != message.notices:
        message.notices, message.id = notices, Message.of(notices).id


def _gather(queue: list[Message]) -> None:
    """Join all messages after the first, and drop what would let them grow without limit.

    Of the alerts that began and ended while the destination was down, the last two for each target
    and problem are kept.
    """
    if len(queue) <= 2:
        return
    notices = [notice for message in queue[1:] for notice in message.notices]
    raised = {notice.alert_id for notice in notices if notice.event == "alert"}
    ended_alerts: Counter[tuple[str, str]] = Counter()
    dropped: set[str] = set()
    seen: set[str] = set()
    kept: list[Notice] = []
    # Go from the newest notice to the oldest, so that the latest alerts are the ones kept, and a
    # reminder is dropped if a later notice is about the same alert.
    for notice in reversed(notices):
        if notice.is_closing and notice.alert_id in raised:
            ended_alerts[notice.target, notice.problem] += 1
            if ended_alerts[notice.target, notice.problem] > _MAX_ENDED_ALERTS:
                dropped.add(notice.alert_id)
        is_outdated = notice.event == "reminder" and notice.alert_id in seen
        if notice.alert_id not in dropped and not is_outdated:
            kept.append(notice)
        seen.add(notice.alert_id)
    queue[1:] = [Message.of(kept[::-1], failures=1)]
