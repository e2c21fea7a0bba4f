"""No message blocks a later one."""

import pytest

from preflight.watch.outbox import DeliveryError, deliver
from tests.support.alerts import LETTERS, Passes, offline

FLEET = [f"pc-{number}" for number in range(60)]


class Receiver:
    """A destination that refuses the messages for which ``refuses`` holds."""

    def __init__(self, refuses, blame):
        self.refuses, self.blame = refuses, blame
        self.passes = Passes(alert_after=1, audience=[*FLEET, "a"], remind="1h")
        self.attempts, self.received = [], []

    async def _send(self, message):
        self.attempts.append(message.id)
        if self.refuses(message):
            raise DeliveryError("refused", self.blame)
        self.received += [(n.event, n.target) for n in message.notices if n.event != "reminder"]

    async def make_pass(self, observations):
        self.passes.record(observations)
        return await deliver(self.passes.queue, self._send, lambda: None)


@pytest.mark.parametrize(("blame", "passes"), [("message", 1), ("either", 2)])
async def test_a_message_that_is_too_large_arrives_in_parts(blame, passes):
    receiver = Receiver(lambda message: len(message.notices) > 7, blame)
    error = await receiver.make_pass({name: offline() for name in FLEET})
    if passes == 2:
        error = await receiver.make_pass({})
    assert (error, receiver.passes.queue) == ("", [])
    assert receiver.received == [("alert", name) for name in FLEET]


@pytest.mark.parametrize("blame", ["message", "either", "destination"])
async def test_a_refused_message_holds_back_only_the_end_of_its_own_alerts(blame):
    def refuses(message):
        return any(n.event == "alert" and n.target != "a" for n in message.notices)

    receiver = Receiver(refuses, blame)
    await receiver.make_pass({name: offline() for name in FLEET})
    await receiver.make_pass(dict.fromkeys(FLEET, LETTERS["."]))
    assert await receiver.make_pass({"a": offline()}) == "refused"
    assert receiver.received == [("alert", "a")]
    assert len(receiver.attempts) <= 3 * 12  # a pass does not try each of the notices
    receiver.refuses = lambda message: False
    assert await receiver.make_pass({}) == ""
    assert [event for event, _ in receiver.received] == ["alert"] * 61 + ["recovery"] * 60


async def test_refused_notices_do_not_block_the_others_in_their_message():
    receiver = Receiver(lambda message: any(n.target != "a" for n in message.notices), "message")
    await receiver.make_pass({name: offline() for name in [*FLEET[:4], "a"]})
    await receiver.make_pass({})
    assert receiver.received == [("alert", "a")]


async def test_a_notice_whose_detail_is_refused_goes_without_it():
    receiver = Receiver(lambda message: message.notices[0].detail, "message")
    assert await receiver.make_pass({"a": offline()}) == ""
    assert receiver.received == [("alert", "a")]


async def test_a_long_outage_leaves_the_first_message_and_one_short_one():
    receiver = Receiver(lambda message: True, "destination")
    for letter in "oo......." * 20:
        await receiver.make_pass({"a": LETTERS[letter]})
    first, rest = receiver.passes.queue
    assert first.id == receiver.attempts[0]
    assert [notice.event for notice in rest.notices] == ["recovery"] + ["alert", "recovery"] * 2
    assert rest.body() == "recovered: a: was offline"


async def test_an_outage_costs_one_attempt_for_each_message():
    receiver = Receiver(lambda message: True, "either")
    await receiver.make_pass({name: offline() for name in FLEET})
    assert len(receiver.attempts) == 1


async def test_a_destination_that_refuses_three_notices_is_left_until_the_next_pass():
    receiver = Receiver(lambda message: True, "either")
    await receiver.make_pass({name: offline() for name in FLEET[:4]})
    receiver.attempts.clear()
    await receiver.make_pass({})
    assert len(receiver.attempts) == 5  # all four, two of them, and three alone


async def test_only_the_last_of_the_waiting_reminders_is_kept():
    receiver = Receiver(lambda message: True, "destination")
    for _ in range(5):
        await receiver.make_pass({"a": offline()})
    waiting = [notice for message in receiver.passes.queue for notice in message.notices]
    assert [notice.event for notice in waiting] == ["alert", "reminder"]
    assert waiting[1].at == receiver.passes.state.last_pass_at
