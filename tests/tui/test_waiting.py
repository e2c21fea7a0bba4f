from datetime import datetime

from preflight.events import (
    TargetBusy,
    TargetInfo,
    TargetReady,
    TargetStarted,
    TargetWaiting,
    encode,
)

LOBBY = {"target": "lobby", "ts": "2026-03-02T08:15:00.000000Z"}


async def test_offline_target_shows_as_waiting_until_it_answers(console):
    async with console([encode(TargetStarted(seq=1, transport="ssh", **LOBBY))]) as ui:
        await ui.sees("connecting")
        await ui.push([encode(TargetWaiting(seq=2, reason="no answer", remaining_ms=9, **LOBBY))])
        await ui.sees("offline, waiting")
        waiting = ui.text.count("offline, waiting")
        await ui.push([encode(TargetReady(seq=3, info=TargetInfo(), **LOBBY))])
        assert ui.text.count("offline, waiting") < waiting


async def test_locked_target_shows_who_holds_the_lock_and_since_when(console):
    holder = {"user": "ana", "playbook": "site.yml", "run": "r1", "since": LOBBY["ts"]}
    async with console([encode(TargetStarted(seq=1, transport="ssh", **LOBBY))]) as ui:
        await ui.push([encode(TargetBusy(seq=2, **holder, **LOBBY))])
        await ui.sees(
            f"locked by ana since {datetime.fromisoformat(LOBBY['ts']).astimezone():%H:%M}"
        )
        waiting = ui.text.count("locked by")
        await ui.push([encode(TargetReady(seq=3, info=TargetInfo(), **LOBBY))])
        assert ui.text.count("locked by") < waiting
