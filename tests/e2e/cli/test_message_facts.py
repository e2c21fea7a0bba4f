"""What a message says is also in fields, from the engine and from the adapter alike."""

import pytest

from preflight.events import NO_FACTS, MessageFacts, TaskFinished
from preflight.events.from_text import messages


@pytest.mark.parametrize(
    ("status", "message", "facts"),
    [
        ("changed", "changed a; recommended, but left out: b, c", MessageFacts(left_out="b, c")),
        ("changed", "ran the script (with errors)", MessageFacts(outcome="ran")),
        ("skipped", "Build was cancelled before it", MessageFacts(stopped_by="cancel")),
        ("changed", "random numbers", NO_FACTS),
    ],
)
def test_messages_of_older_releases(status, message, facts):
    assert messages.fill(TaskFinished(status=status, message=message)).message_facts == facts
