"""Messages fit their destinations."""

import json
import tempfile

import pytest

from preflight.events.masking import Secrets
from preflight.project.watch import Destination
from preflight.watch.delivery import check_address, payload, ping, send
from preflight.watch.messages import Message
from preflight.watch.outbox import DeliveryError
from tests.support.alerts import Passes, offline
from tests.support.command import preflight
from tests.support.secret_project import make_project
from tests.support.webhook import webhook


def fleet_message(count):
    seen = {f"pc-{number}": offline(f"code {number}\udcff" * 99) for number in range(count)}
    return Message.of(Passes(alert_after=1, audience=seen).make(seen))


def test_a_fleet_fits_one_short_message():
    message = fleet_message(200)
    assert message.title("museum") == "museum: 200 offline"
    assert message.body().endswith("pc-19 and 180 more")
    assert len(json.loads(payload(message, "museum", ""))["alerts"]) == 200


def test_a_text_gives_up_its_details_before_its_names():
    message = fleet_message(3)
    assert "code 2" in message.body()
    assert message.body(160) == "offline: pc-0, pc-1, pc-2"
    assert message.body(24) == "offline: pc-0 and 2 more"


@pytest.mark.parametrize("host", ["prod-1.uksouth.logic.azure.com", "a.api.powerplatform.com:443"])
def test_teams_gets_a_card_besides_the_usual_fields(host):
    message = fleet_message(1)
    usual = json.loads(payload(message, "museum", "http://127.0.0.1/.logic.azure.com"))
    fields = json.loads(payload(message, "museum", f"https://{host}/workflows/1"))
    (attachment,) = fields.pop("attachments")
    assert fields == {**usual, "type": "message"}
    assert [block["text"] for block in attachment["content"]["body"]] == usual["text"].split("\n")


async def test_a_command_gets_a_large_message_without_a_temporary_file(tmp_path, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "missing"))
    message = fleet_message(400)
    for script in ("cat > received", "true"):
        await send(Destination(command=["sh", "-c", script]), message, "x", tmp_path, Secrets())
    assert (tmp_path / "received").read_bytes() == payload(message, "x", "")


@pytest.mark.parametrize(("status", "blame"), [(413, "message"), (429, "destination")])
async def test_the_status_tells_whether_smaller_messages_would_help(tmp_path, status, blame):
    with webhook() as server:
        server.failures = [status]
        with pytest.raises(DeliveryError) as caught:
            await send(Destination(webhook=server.url), fleet_message(1), "x", tmp_path, Secrets())
    assert caught.value.blame == blame


async def test_a_heartbeat_that_the_service_ignores_is_an_error():
    with webhook() as server:
        await ping(server.url)
        server.ping_answer = b"OK (not found)"
        with pytest.raises(DeliveryError, match="not found"):
            await ping(server.url)


def test_refusal_of_an_address_names_the_space_and_not_the_address():
    with pytest.raises(DeliveryError, match="without spaces") as caught:
        check_address(Destination(webhook="http://127.0.0.1/token?to=front desk"))
    assert "token" not in str(caught.value)


async def test_a_discord_address_is_pointed_to_apprise(tmp_path):
    with webhook() as server:
        server.failures = [400]
        destination = Destination(webhook=f"{server.url}/api/webhooks/1/token")
        with pytest.raises(DeliveryError, match="for Discord, put this address under 'apprise'"):
            await send(destination, fleet_message(1), "x", tmp_path, Secrets())


def test_the_watcher_masks_a_secret_that_its_command_prints(tmp_path):
    command = ["sh", "-c", 'echo "refused $0" >&2; exit 1', "secret:token"]
    inventory = {"hosts": [{"name": "here", "transport": "local"}]}
    watch = {"alerts": {"team": {"command": command}}}
    make_project(tmp_path, {"token": "Walrus-77"}, inventory=inventory, watch=watch)
    outcome = preflight(tmp_path, "watch", "--test-alerts")
    assert "refused ******" in outcome.out + outcome.err
    assert "Walrus-77" not in outcome.out + outcome.err
