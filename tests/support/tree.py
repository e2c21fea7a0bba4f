"""A scripted run with nested actions."""

from __future__ import annotations

from preflight.events import PlannedAction, PlannedTask, TargetReady, TargetStarted
from preflight_tui.demo.scene import DEBIAN, Scene

KEYS = ("first", "kiosk/folder", "kiosk/player/copy", "kiosk/player/start", "last")


def tree(*targets: str, uses: str = "kiosk") -> Scene:
    """Start a scene whose action and task names include the target's name."""
    scene = Scene()
    scene.start(list(targets), [])
    for target in reversed(targets):  # leaves the first target's tasks in scene.tasks
        scene.tasks = [
            PlannedTask(key=key, name=f"{key.rpartition('/')[2]} {target}", module="shell")
            for key in KEYS
        ]
        actions = [
            PlannedAction(key="kiosk", name=f"Kiosk of {target}", uses=uses),
            PlannedAction(key="kiosk/player", name="Player", uses="media/player"),
        ]
        scene.emit(
            TargetStarted(target=target, transport="ssh", tasks=scene.tasks, actions=actions)
        )
        scene.emit(TargetReady(target=target, info=DEBIAN))
    return scene
