"""A command on 200 machines, of which three answer differently, two fail and one is offline."""

from __future__ import annotations

from preflight.errors import ErrorParts
from preflight_tui.demo.scene import Scene

OUTDATED = ("kiosk-017", "kiosk-083", "kiosk-142")
BROKEN = ("kiosk-051", "kiosk-190")
OFFLINE = "kiosk-108"


def command_scene(command: str, targets: list[str]) -> Scene:
    """Start the run of a one-off command."""
    scene = Scene(f"! {command}", run_id="5e2b")
    scene.path = "/srv/.preflight/commands/5e2b.yml"
    scene.start(targets, [(command, "shell")], concurrency=32)
    return scene


def fleet_answers() -> Scene:
    """Build the finished run."""
    targets = [f"kiosk-{number:03}" for number in range(1, 201)]
    scene = command_scene("player --version", targets)
    for target in targets:
        scene.now_s = min(scene.now_s, 4)  # the machines answer side by side
        if target == OFFLINE:
            scene.unreachable(target, "no route to 10.0.4.108:22", 0.1)
            continue
        scene.contact(target)
        scene.begin(target, 0, "apply")
        if target in BROKEN:
            cause, ending = "sh: 1: player: not found", "sh ended with exit code 127"
            scene.output(target, 0, cause, stream="err")
            parts = ErrorParts(exit_code=127, cause=cause, ending=ending)
            scene.end(target, 0, "failed", error=f"{cause} ({ending})", error_parts=parts)
            scene.close(target, "failed")
        else:
            scene.output(target, 0, "player 1.3.9" if target in OUTDATED else "player 1.4.2")
            scene.end(target, 0, "changed")
            scene.close(target)
    scene.finish("failed", 1, ok=197, failed=2, unreachable=1)
    return scene
