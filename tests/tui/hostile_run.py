"""A run with control sequences in every text field.

Each field starts with a distinct word, so that tests can find where it is displayed.
"""

from __future__ import annotations

import unicodedata

import msgspec

from preflight.errors import ErrorParts
from preflight.events import (
    CancelFinished,
    CancelRequested,
    CancelSent,
    Capabilities,
    Change,
    Counts,
    Diagnostic,
    Event,
    ItemFinished,
    Line,
    PlannedAction,
    PlannedTask,
    PlanRefused,
    PluginCancelReceived,
    PluginCleanup,
    PluginFailed,
    PluginFile,
    PluginPlace,
    PluginReady,
    PluginSpawned,
    PluginStderr,
    PluginStopped,
    PluginWarning,
    RunFinished,
    RunStarted,
    TargetCounts,
    TargetFinished,
    TargetInfo,
    TargetOpCancelled,
    TargetReady,
    TargetStarted,
    TargetUnreachableEvent,
    TaskFinished,
    TaskOutput,
    TaskStarted,
    Violation,
    WireFrame,
    encode,
)

# Set title, bell, a C1 control, NUL, right-to-left override, and markup. It is short because names
# show it escaped, and must still fit on the screen.
POISON = "\x1b]0;\x07\x9b\x00\u202e[/]"
RAW = (b"\x1b]", b"\x07", b"\xc2\x9b", b"\xc2\x9d", b"\x00", b"\x1b[2J", b"\xe2\x80\xae")
"""Bytes that must never reach the terminal."""


def bad(word: str) -> str:
    """Append the hostile payload to ``word``."""
    return word + POISON


def hostile_run(*, finished: bool) -> list[bytes]:
    """Return the record of the run, either in progress or finished."""
    events = _beginning()
    if finished:
        events += _end()
    lines: list[bytes] = []
    for number, event in enumerate(events, 1):
        stamp = {"seq": number, "ts": f"2026-03-02T12:00:{number:02}.000000Z", "run_id": "7f3a"}
        lines.append(encode(msgspec.structs.replace(event, **stamp)).rstrip(b"\n"))
    return lines


ONE, TWO, THREE, FOUR = (bad(f"host{number}") for number in range(1, 5))
PLUGIN, OTHER = bad("plug"), bad("other")
ACTION = bad("act")
_TASKS = [
    PlannedTask(key=f"{ACTION}/{bad(f'key{number}')}", name=bad(f"task{number}"), module=module)
    for number, module in ((1, "shell"), (2, PLUGIN), (3, OTHER))
]


def _at(number: int, event: Event, target: str = ONE) -> Event:
    return msgspec.structs.replace(event, target=target, task=_TASKS[number].key)


def _beginning() -> list[Event]:
    files = [
        PluginFile(name=bad("filed"), path=bad("/path"), problem=bad("problem")),
        PluginFile(name=PLUGIN, path=bad("/path")),
    ]
    shared = [bad("bothcap")]
    both = Capabilities(
        host=[bad("hostcap"), *shared], plugin=[bad("plugcap"), *shared], negotiated=shared
    )
    info = TargetInfo(name=bad("osname"), hostname=bad("hostname"), runtime_kind=bad("kind"))
    change = Change(path=bad("/changed"), before=bad("before"), after=bad("after"))
    return [
        RunStarted(
            mode="apply",
            playbook=bad("playbook"),
            path=bad("/playbook"),
            targets=[ONE, TWO, THREE, FOUR],
            version="1",
            concurrency=2,
            plugin_places=[PluginPlace(folder=bad("/folder"), source=bad("source"), files=files)],
        ),
        TargetStarted(
            target=ONE,
            transport="ssh",
            address=bad("address"),
            tasks=_TASKS,
            actions=[PlannedAction(key=ACTION, name=bad("action"), uses=bad("uses"))],
        ),
        TargetReady(target=ONE, info=info),
        PluginSpawned(target=ONE, plugin=PLUGIN, pid=7, path=bad("/spawned")),
        PluginReady(
            target=ONE,
            plugin=PLUGIN,
            version=bad("9.9"),
            protocol_version=2,
            capabilities=both,
            max_message_bytes=1,
            pid=7,
        ),
        PluginStderr(target=ONE, plugin=PLUGIN, lines=[bad("stderrline")]),
        PluginWarning(target=ONE, plugin=PLUGIN, kind="stdout_noise", detail=bad("warned")),
        PluginFailed(
            target=ONE,
            plugin=OTHER,
            path=bad("/failed"),
            reason="plugin_start",
            error=bad("startfailed"),
            error_parts=ErrorParts(cause=bad("lastwords"), ending=bad("startfailed")),
            has_facts=True,
            stderr_tail=[bad("lastwords")],
        ),
        _at(0, TaskStarted(name=bad("task1"), module="shell", index=0, phase="check")),
        _at(0, TaskOutput(lines=[Line("out", bad("printed"))])),
        _at(0, ItemFinished(index=0, status="failed", label=bad("label"), error=bad("item"))),
        _at(
            0,
            TaskFinished(
                status="failed",
                name=bad("task1"),
                module="shell",
                index=0,
                message=bad("message"),
                error=bad("errorwords"),
                output_tail=[bad("tail")],
                changes=[change],
                elapsed_ms=10,
            ),
        ),
        TargetUnreachableEvent(target=THREE, reason=bad("noroute")),
        PlanRefused(
            target=FOUR,
            violations=[
                Violation(
                    task=_TASKS[1].key,
                    module=PLUGIN,
                    reason="plugin_become",
                    message=bad("refused"),
                )
            ],
        ),
        Diagnostic(level="error", summary=bad("summary"), detail=bad("detail")),
        _at(1, WireFrame(plugin=PLUGIN, dir="out", kind=bad("method"), bytes=9, id=bad("5"))),
        _at(1, WireFrame(plugin=PLUGIN, dir="in", kind="invalid", bytes=9, preview=bad("raw"))),
        TargetStarted(target=TWO, transport="ssh", address=bad("address"), tasks=_TASKS),
        _at(1, TaskStarted(name=bad("task2"), module=PLUGIN, index=1, phase="apply"), TWO),
        _at(1, CancelRequested(path=f"{TWO}/{_TASKS[1].key}", by="operator"), TWO),
        _at(1, CancelSent(plugin=PLUGIN, request_id=5, method=bad("asked"), grace_ms=2000), TWO),
        _at(
            1,
            PluginCleanup(plugin=PLUGIN, op=bad("handleop"), subject=bad("7"), error=bad("7")),
            TWO,
        ),
        _at(1, PluginCancelReceived(plugin=PLUGIN, op_id=bad("7"), op=bad("handleop")), TWO),
        _at(1, TargetOpCancelled(op=bad("op"), pid=9, how=bad("ended"), elapsed_ms=5), TWO),
    ]


def _end() -> list[Event]:
    return [
        PluginStopped(
            target=TWO, plugin=PLUGIN, pid=7, how="killed", signal="SIGKILL", stderr_tail=[bad("x")]
        ),
        _at(1, TaskFinished(status="cancelled", message=bad("stopped"), index=1), TWO),
        CancelFinished(
            path=f"{TWO}/{_TASKS[1].key}", outcome="killed", elapsed_ms=2000, detail=bad("detail")
        ),
        *(
            TargetFinished(target=name, status="failed", counts=Counts(), message=bad("closing"))
            for name in (ONE, TWO, THREE, FOUR)
        ),
        RunFinished(
            status="failed",
            tasks=Counts(failed=1, cancelled=1),
            targets=TargetCounts(failed=4),
            exit_code=1,
            elapsed_ms=9000,
        ),
    ]


def harmful(text: str) -> set[str]:
    """Return the control characters in ``text``, other than newlines."""
    return {char for char in text if unicodedata.category(char) in ("Cc", "Cf", "Zl")} - {"\n"}
