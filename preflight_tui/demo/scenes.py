"""The scripted runs that ``demo SCENE`` and the snapshots show."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Literal

from preflight.events import (
    CancelFinished,
    CancelRequested,
    CancelSent,
    Change,
    MessageFacts,
    PlanRefused,
    PluginCancelReceived,
    PluginFailed,
    PluginPlace,
    PluginSpawned,
    PluginStderr,
    PluginStopped,
    PluginWarning,
    Status,
    TargetOpCancelled,
    TaskProgress,
    Violation,
    WireFrame,
)
from preflight_tui.demo.scene import GRACE_MS, Scene
from preflight_tui.demo.site import (
    SEARCH_PATH,
    TARGETS,
    TASKS,
    contact,
    run_first_tasks,
    run_until_failure,
)

_TASKS = [
    ("Kiosk account", "user"),
    ("Content folder", "directory"),
    ("Player configuration", "file"),
    ("Player package", "system_package"),
    ("Player service", "service"),
    ("Screen name", "file"),
    ("Calibrate the touch screen", "shell"),
    *((f"Certificate {number}", "file") for number in range(1, 13)),
    ("Wait for the player", "wait"),
]
_CONFIG = "loop=false\nvolume=80\nscreen=main\n"
TARGET = "web-003"
_PLUGIN = "signage_sync"
_FAULTY_PLUGIN = "tls_audit"
_RUN_COMMAND = (
    '{"jsonrpc":"2.0","id":%d,"method":"run_command",'
    '"params":{"script":"systemctl restart signage.service"}}'
)


def stopping() -> Scene:
    """Build a cancelled run in which two tasks have stopped and two are still stopping."""
    scene = Scene()
    scene.start(TARGETS, TASKS)
    for number, target in enumerate(TARGETS[:5]):
        contact(scene, target, number)
    run_first_tasks(scene, "web-001", 8)
    scene.close("web-001")
    for target, task in (("web-002", 4), ("web-003", 0), ("web-004", 5), ("db-01", 4)):
        run_first_tasks(scene, target, task)
        scene.begin(target, task, "apply" if task != 5 else "check")
    scene.emit(CancelRequested(path="", by="operator"), 1.4)
    _send_cancel(scene, "web-002", "t05", "signage_sync", 31)
    _send_cancel(scene, "web-004", "t06", "tls_audit", 18, "check")
    _send_cancel(scene, "db-01", "t05", "signage_sync", 29)
    scene.emit(
        TargetOpCancelled(
            target="web-003", task="t01", op="exec", pid=8812, how="SIGTERM", elapsed_ms=11
        ),
        0.01,
    )
    scene.end("web-003", 0, "cancelled", after_s=0.001, reason="cancelled")
    received = PluginCancelReceived(
        target="db-01", task="t05", plugin="signage_sync", op_id=12, op="run_command"
    )
    scene.emit(received, 0.007)
    scene.emit(
        TargetOpCancelled(
            target="db-01", task="t05", op="run_command", pid=9011, how="SIGTERM", elapsed_ms=140
        ),
        0.14,
    )
    scene.end("db-01", 4, "cancelled", after_s=0.25, reason="cancelled")
    received = PluginCancelReceived(
        target="web-002", task="t05", plugin="signage_sync", op_id=20, op="put_file"
    )
    scene.emit(received, 0.3)
    return scene


def killed() -> Scene:
    """Build a cancelled run in which an unresponsive plugin was killed."""
    scene = stopping()
    scene.end("web-002", 4, "cancelled", after_s=0.112, reason="cancelled")
    scene.emit(
        TargetOpCancelled(
            target="web-004", op="run_command", pid=9120, how="SIGKILL", elapsed_ms=31
        ),
        1.2,
    )
    scene.emit(
        PluginStopped(
            target="web-004",
            plugin="tls_audit",
            pid=4133,
            how="killed",
            signal="SIGKILL",
            stderr_tail=["still waiting for the handshake"],
        ),
        0.02,
    )
    scene.end("web-004", 5, "cancelled", after_s=0.01, reason="cancelled", message="killed")
    for target in TARGETS:
        if target != "web-001":
            scene.close(target, "cancelled" if target != "kiosk-17" else "not_started")
    scene.emit(CancelFinished(path="", outcome="killed", elapsed_ms=2012), 0.01)
    scene.finish("cancelled", 130, ok=1, cancelled=4, not_started=1)
    return scene


def finished_first() -> Scene:
    """Build a run in which a task finished before its cancel arrived."""
    scene = _cancelled_task()
    scene.end("web-001", 0, "changed", after_s=0.004)
    outcome = CancelFinished(path="web-001/t01", outcome="finished_first", elapsed_ms=4.2)
    scene.emit(outcome)
    return scene


def lost() -> Scene:
    """Build a run in which a plugin crashed while it was stopping."""
    scene = _cancelled_task()
    tail = ["Traceback (most recent call last):", "KeyError: 'manifest'"]
    scene.emit(
        PluginStopped(
            target="web-001",
            plugin="signage_sync",
            pid=4121,
            how="crashed",
            exit_code=1,
            stderr_tail=tail,
        ),
        0.2,
    )
    scene.end("web-001", 0, "cancelled", after_s=0.01, reason="plugin_crashed", error=tail[-1])
    scene.emit(CancelFinished(path="web-001/t01", outcome="lost", elapsed_ms=214))
    return scene


def _cancelled_task() -> Scene:
    scene = Scene()
    scene.start(["web-001"], [("sync content", "signage_sync"), ("restart unit", "shell")])
    scene.contact("web-001")
    scene.spawn("signage_sync", "web-001", 4121)
    scene.begin("web-001", 0)
    scene.begin("web-001", 0, "apply", 0.1)
    scene.output("web-001", 0, "412 files in the source, 31 differ")
    request = CancelRequested(path="web-001/t01", by="operator", target="web-001", task="t01")
    scene.emit(request, 0.6)
    _send_cancel(scene, "web-001", "t01", "signage_sync", 17)
    return scene


def _send_cancel(
    scene: Scene, target: str, task: str, plugin: str, number: int, method: str = "apply"
) -> None:
    event = CancelSent(
        target=target,
        task=task,
        plugin=plugin,
        request_id=number,
        method=method,
        grace_ms=GRACE_MS,
    )
    scene.emit(event, 0.002)


def wire() -> Scene:
    """Build a run in which one plugin is cancelled and another violates the protocol."""
    scene = Scene()
    tasks = [("restart unit", _PLUGIN), ("reload players", _PLUGIN), ("check tls", _FAULTY_PLUGIN)]
    scene.start([TARGET], tasks)
    scene.contact(TARGET)
    scene.spawn(_PLUGIN, TARGET, 4121)
    _add_cancelled_task(scene)
    scene.begin(TARGET, 1)
    check = '{"jsonrpc":"2.0","id":18,"method":"check","params":{}}'
    frame(scene, "out", "check", 18, check, task=1)
    frame(scene, "in", "run_command", 13, _RUN_COMMAND % 13, 0.004, task=1)
    scene.spawn(_FAULTY_PLUGIN, TARGET, 4130, "0.9.2")
    _add_violations(scene)
    return scene


def _add_cancelled_task(scene: Scene) -> None:
    scene.begin(TARGET, 0)
    frame(scene, "out", "check", 15, '{"jsonrpc":"2.0","id":15,"method":"check","params":{}}')
    frame(scene, "in", "run_command", 11, _RUN_COMMAND % 11, after_s=0.003)
    frame(scene, "out", "result", 11, '{"jsonrpc":"2.0","id":11,"result":{"exit_code":0}}', 0.15)
    frame(scene, "in", "result", 15, '{"jsonrpc":"2.0","id":15,"result":{"needs_change":true}}')
    scene.begin(TARGET, 0, "apply", 0.001)
    frame(scene, "out", "apply", 17, '{"jsonrpc":"2.0","id":17,"method":"apply","params":{}}')
    frame(scene, "in", "run_command", 12, _RUN_COMMAND % 12, after_s=0.003)
    path, task = f"{TARGET}/t01", "t01"
    scene.emit(CancelRequested(path=path, by="operator", target=TARGET, task=task), 2.2)
    sent = CancelSent(
        target=TARGET,
        task=task,
        plugin=_PLUGIN,
        request_id=17,
        method="apply",
        grace_ms=GRACE_MS,
    )
    scene.emit(sent, 0.001)
    frame(scene, "out", "cancel", None, '{"jsonrpc":"2.0","method":"cancel","params":{"id":17}}')
    frame(scene, "in", "cancel", None, '{"jsonrpc":"2.0","method":"cancel","params":{"id":12}}')
    frame(scene, "out", "error", 12, '{"jsonrpc":"2.0","id":12,"error":{"code":-32800}}', 0.03)
    frame(scene, "in", "error", 17, '{"jsonrpc":"2.0","id":17,"error":{"code":-32800}}', 0.37)
    scene.end(TARGET, 0, "cancelled", after_s=0.001, reason="cancelled")
    scene.emit(CancelFinished(path=path, outcome="answered", elapsed_ms=412))


def _add_violations(scene: Scene) -> None:
    emit = partial(frame, scene, plugin=_FAULTY_PLUGIN, task=2)
    initialize = '{"jsonrpc":"2.0","id":1,"method":"initialize","params":{"protocol_version":2}}'
    error = '{"jsonrpc":"2.0","id":2,"error":{"code":-32011,"message":"not initialized"}}'
    emit("out", "initialize", 1, initialize)
    emit("out", "check", 2, '{"jsonrpc":"2.0","id":2}')
    emit("in", "error", 2, error)
    emit("in", "result", 1, '{"jsonrpc":"2.0","id":1,"result":{}}', 0.03)
    emit("in", "result", 9, '{"jsonrpc":"2.0","id":9,"result":{}}')
    emit("in", "invalid", None, "Traceback (most recent\x1b[2J call last):", 0.4)


def frame(
    scene: Scene,
    direction: Literal["out", "in"],
    kind: str,
    request_id: int | str | None,
    preview: str,
    after_s: float = 0.007,
    *,
    plugin: str = _PLUGIN,
    task: int = 0,
) -> None:
    """Emit a wire frame for the task with index ``task``."""
    event = WireFrame(
        target=TARGET,
        task=scene.tasks[task].key,
        plugin=plugin,
        dir=direction,
        kind=kind,
        bytes=len(preview) + 1,
        id=request_id,
        preview=preview,
    )
    scene.emit(event, after_s)


def _change(task: int, number: int) -> list[Change]:
    """Return the changes that a task reports on the target with index ``number``."""
    match task:
        case 1 if number % 5 == 0:
            return [Change(path="/srv/content", before="mode 0700", after="mode 0755")]
        case 2 if number % 13 == 4:
            after = _CONFIG.replace("main", "left")
            return [Change(path="/etc/player.conf", before=_CONFIG, after=after)]
        case 2:
            after = _CONFIG.replace("false", "true").replace("80", "65")
            return [Change(path="/etc/player.conf", before=_CONFIG, after=after)]
        case 3 if number % 3 == 0:
            return [Change(path="player", before="2.4.1", after="2.5.0")]
        case 4 if number % 29 == 7:
            return [Change(path="player.service", before="stopped", after="running")]
        case 5 if number % 2:
            name = f"hall {number:03}\n"
            return [Change(path="/etc/screen-name", before="screen\n", after=name)]
        case _:
            return []


def review(fleet: int = 200) -> Scene:
    """Build a finished check of 20 tasks on ``fleet`` targets."""
    scene = Scene(run_id="3b7d")
    targets = [f"kiosk-{number:03}" for number in range(1, fleet + 1)]
    scene.start(targets, _TASKS, "check", concurrency=64)
    for number, target in enumerate(targets):
        scene.contact(target)
        if number == 41:
            scene.unreachable(target, "no route to host", 0.01)
            continue
        for task in range(len(_TASKS)):
            if task == 6:
                command = "xinput_calibrator --output-type xorg.conf.d"
                message = f"would run {command}"
                facts = MessageFacts(outcome="would_run", command=command)
                scene.end(
                    target, task, "changed", after_s=0.001, message=message, message_facts=facts
                )
            elif changes := _change(task, number):
                fingerprint = f"{task}-{number}"
                scene.end(
                    target, task, "changed", after_s=0.001, changes=changes, difference=fingerprint
                )
            else:
                scene.end(target, task, "ok", after_s=0.001)
        scene.close(target)
    scene.finish("failed", 1, ok=fleet - 1, unreachable=1)
    return scene


def hostile() -> Scene:
    """Build a run whose names and output contain control sequences and markup."""
    scene = Scene(playbook="hostile\x1b]0;owned\x07.yml")
    scene.start(["web-\x1b[2J001"], [("evil \x1b[31mtask\x9b2J", "shell")])
    scene.contact("web-\x1b[2J001", address="\x1b]52;c;aGk=\x07host")
    target = "web-\x1b[2J001"
    scene.begin(target, 0, "apply")
    scene.output(target, 0, *HOSTILE)
    scene.output(target, 0, "x" * 60_000 + " the end")
    scene.emit(
        PluginStderr(target=target, task="t01", plugin="evil", lines=["\x1b[?1049l[/red]left"])
    )
    scene.end(target, 0, "failed", message="[bold]no\x1b[2J", error="\x07bell [/]")
    scene.close(target, "failed", "\x1b[31mred")
    scene.finish("failed", 1, failed=1)
    return scene


HOSTILE = [
    "\x1b]0;a title of my own\x07after OSC 0",
    "\x1b]8;;http://example.org\x1b\\a link\x1b]8;;\x1b\\ after OSC 8",
    "\x1b]52;c;ZXZpbA==\x07after OSC 52",
    "\x1b[2J\x1b[Hafter clear screen",
    "\x9b2J\x9d0;x\x9cafter C1",
    "nul\x00, bell\x07, backspace abc\b\b\bxyz",
    "[red]brackets[/red] [/] [@click=app.quit]click[/]",
    "\x1b[1;31mbold red\x1b[0m \x1b[38;5;208mcolour 208\x1b[0m",
    "\x1b[48;2;0;60;120mtrue colour\x1b[0m and plain",
    "10%\r50%\r100% after carriage returns",
    "日本語の出力 한국어 中文 wide",
    "emoji 🚀 👩‍👩‍👧 ❤️ and e\u0301 combining",
    "right to left \u202edesrever\u202c, tab\tstop",
    "invalid \ufffd utf-8",
    "\x1b[not finished",
]


def green() -> Scene:
    """Build a run in which every task succeeds."""
    scene = Scene()
    scene.start(TARGETS, TASKS)
    for number, target in enumerate(TARGETS):
        contact(scene, target, number)
        for task in range(len(TASKS)):
            changed = (number + task) % 3 == 1
            scene.run(target, task, "changed" if changed else "ok")
        scene.close(target)
    scene.finish(ok=len(TARGETS))
    return scene


def running() -> Scene:
    """Build a run in progress, with finished, failed, running and queued targets."""
    scene = Scene()
    scene.start(TARGETS, TASKS)
    for number, target in enumerate(TARGETS[:5]):
        contact(scene, target, number)
    run_first_tasks(scene, "web-001", 8)
    scene.close("web-001")
    run_first_tasks(scene, "web-002", 4)
    params = {"source": "img", "target": "/srv/signage/img", "token": "******"}
    scene.begin("web-002", 4, params=params)
    scene.begin("web-002", 4, "apply", 0.2)
    scene.output("web-002", 4, "412 files in the source, 31 differ", "copied img/hall-a/0001.png")
    scene.emit(TaskProgress(target="web-002", task="t05", done=14, total=31), 0.4)
    scene.output("web-002", 4, "copied img/hall-a/0002.png", "copied img/hall-a/0003.png")
    run_until_failure(scene, "web-003")
    run_first_tasks(scene, "web-004", 5)
    scene.begin("web-004", 5)
    scene.output("web-004", 5, "connecting to web-004:443", "certificate of *.example.org")
    run_first_tasks(scene, "db-01", 2)
    scene.begin("db-01", 2, "check", 0.01)
    scene.emit(TaskProgress(target="web-002", task="t05", done=15, total=31), 1.1)
    return scene


def failures() -> Scene:
    """Build a finished run with failed, unreachable, refused and ignored results."""
    scene = Scene()
    scene.start(TARGETS, TASKS)
    for number, target in enumerate(TARGETS[:4]):
        contact(scene, target, number)
    run_first_tasks(scene, "web-001", 8)
    scene.close("web-001")
    run_first_tasks(scene, "web-002", 5)
    scene.run("web-002", 5, "ignored", reason="module_error", message="expires in 9 days")
    for task in (6, 7):
        scene.run("web-002", task)
    scene.close("web-002")
    run_until_failure(scene, "web-003")
    run_until_failure(scene, "web-004")
    scene.unreachable("db-01", "no route to host (2 tries)", 3.0)
    message = "signage_sync: plugins do not support become"
    refusal = Violation(task="t05", module="signage_sync", reason="plugin_become", message=message)
    scene.emit(PlanRefused(target="kiosk-17", violations=[refusal]), 0.1)
    scene.close("kiosk-17", "refused")
    scene.finish("failed", 1, ok=2, failed=2, unreachable=1, refused=1)
    return scene


def plugins() -> Scene:
    """Build a run with plugins in various states, including start-up failures."""
    scene = Scene()
    names = [
        "signage_sync",
        "tls_audit",
        "kiosk_shell",
        "nas_mount",
        "printer_queue",
        "slow_probe",
    ]
    tasks = [(f"use {name}", name) for name in names]
    scene.start(["web-001"], tasks, search_path=SEARCH_PATH)
    scene.contact("web-001")
    scene.spawn("signage_sync", "web-001", 4121)
    scene.run("web-001", 0, "changed")
    scene.emit(PluginStderr(target="web-001", plugin="signage_sync", lines=["412 files hashed"]))
    scene.spawn("tls_audit", "web-001", 4130, "0.9.2")
    warning = "wrote 14 bytes of non-protocol output to stdout"
    scene.emit(
        PluginWarning(target="web-001", plugin="tls_audit", kind="stdout_noise", detail=warning)
    )
    for pid, plugin, reason, error, tail in _PLUGIN_FAILURES:
        path = f"/home/op/.preflight/plugins/preflight-plugin-{plugin}"
        scene.emit(PluginSpawned(target="web-001", plugin=plugin, pid=pid, path=path), 0.1)
        scene.emit(
            PluginFailed(
                target="web-001",
                plugin=plugin,
                path=path,
                reason=reason,
                error=error,
                stderr_tail=tail,
            ),
            0.2,
        )
    path = "/srv/plugins/preflight-plugin-slow_probe"
    scene.emit(PluginSpawned(target="web-001", plugin="slow_probe", pid=4151, path=path), 0.1)
    return scene


def no_plugins() -> Scene:
    """Build a run that neither finds nor needs a plugin."""
    scene = Scene()
    search_path = [
        PluginPlace(folder=directory.folder, source=directory.source) for directory in SEARCH_PATH
    ]
    scene.start(["web-001"], [("restart unit", "shell")], search_path=search_path)
    scene.contact("web-001")
    scene.begin("web-001", 0)
    return scene


_PLUGIN_FAILURES: list[tuple[int, str, str, str, list[str]]] = [
    (4140, "kiosk_shell", "plugin_init_timeout", "no answer to initialize in 10 s", []),
    (
        4141,
        "nas_mount",
        "plugin_protocol",
        "no common protocol: preflight 2 to 3, plugin 1 to 1",
        ["panic: handshake refused", "exit status 2"],
    ),
    (
        4142,
        "printer_queue",
        "plugin_name_mismatch",
        'reports the name "printers", expected "printer_queue"',
        [],
    ),
]


def fleet() -> Scene:
    """Build a run in progress with 200 targets and 50 tasks."""
    scene = Scene(run_id="9c1e")
    targets = [f"web-{number:03}" for number in range(1, 201)]
    names = [name for name, _ in TASKS]
    tasks = [
        (f"{names[number % 8]} {number // 8 + 1}", TASKS[number % 8][1]) for number in range(50)
    ]
    scene.start(targets, tasks, concurrency=160)
    for number, target in enumerate(targets[:160]):
        scene.contact(target)
        if number % 37 == 14:
            scene.unreachable(target, "connection timed out", 0.01)
            continue
        for index, plugin in enumerate(("marker_file", "signage_sync", "tls_audit")):
            scene.spawn(plugin, target, 5000 + number * 3 + index)
        ended = 50 if number % 11 == 5 else 12 + (number * 7) % 31
        failing = number % 23 == 2
        for task in range(ended):
            if failing and task == ended - 1:
                scene.run(target, task, "failed", after_s=0.001, message="exit 1")
                continue
            status: Status = "changed" if (number * 3 + task * 5) % 7 == 0 else "ok"
            scene.run(target, task, status, after_s=0.001)
        if failing or ended == 50:
            scene.close(target, "failed" if failing else "ok")
        elif number % 2:
            scene.begin(target, ended, "check", 0.001)
        else:
            scene.begin(target, ended, "apply", 0.001)
    copied = [f"copied img/hall-{hall}/{number:04}.png" for hall in "abc" for number in range(1, 9)]
    scene.output("web-001", 12, "412 files in the source, 31 differ")
    for first in range(0, len(copied), 4):
        scene.output("web-001", 12, *copied[first : first + 4])
    scene.emit(TaskProgress(target="web-001", task="t13", done=len(copied), total=31))
    return scene


SCENES: dict[str, Callable[[], Scene]] = {
    "green": green,
    "running": running,
    "failures": failures,
    "stopping": stopping,
    "killed": killed,
    "finished-first": finished_first,
    "lost": lost,
    "plugins": plugins,
    "no-plugins": no_plugins,
    "hostile": hostile,
    "fleet": fleet,
    "wire": wire,
    "review": review,
}
"""The scene builders by command-line name."""
