"""The expensive tests of ``../test_health.py``."""

from msgspec.structs import replace

from preflight.events import CheckOutcome, encode
from tests.tui.test_health import CHECK, EVENTS


async def test_the_console_shows_the_evaluation_and_its_verdict(console):
    async with console([*map(encode, EVENTS[:5])]) as ui:
        await ui.sees("checking health")
        await ui.push([*map(encode, EVENTS[5:])])
        await ui.sees("unhealthy: Screen: blank")


async def test_a_machines_own_output_gives_the_cause_once(console):
    check = CheckOutcome(key=CHECK.key, name="Screen", verdict="unhealthy", message="blank")
    ending = replace(EVENTS[5], checks=[check]), replace(EVENTS[6], message="Screen: blank")
    async with console([*map(encode, [*EVENTS[:5], *ending])], keys=("n",)) as ui:
        await ui.sees("Screen: unhealthy: blank")
        assert ui.app.screen.output.text.count("blank") == 1
        assert ui.text.count("✗ unhealthy: Screen: blank") == 2, "in the row and in the details"
