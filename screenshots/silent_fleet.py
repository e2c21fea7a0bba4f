"""A run on 40 machines, which fail for three reasons while one hangs."""

from __future__ import annotations

from preflight.errors import ErrorParts
from preflight_tui.demo.scene import Scene

_HUNG = "kiosk-17"


def _cause(number: int) -> str:
    """Return why a machine fails, in words that differ between the machines, or ""."""
    if number % 4 == 0:
        return f"09:{number:02}:{number + 11} player[{4100 + number * 37}]: connection refused"
    if number % 6 == 1:
        return f"/tmp/tmp.{number * 7919:x}Qz/ui.js: No space left on device"
    if number % 12 == 3:
        return f"dpkg[{900 + number * 13}]: the lock is in use"
    return ""


def silent_fleet() -> Scene:
    """Build the run when only the hung machine and one slow machine are left."""
    scene = Scene(run_id="9c41")
    targets = [f"kiosk-{number:02}" for number in range(1, 41)]
    scene.start(targets, [("Content folder", "directory"), ("Install", "shell")], concurrency=40)
    for target in targets:
        scene.contact(target)
        scene.run(target, 0)
        scene.begin(target, 1, "apply")
        scene.output(target, 1, "Unpacking player (2.1)")
    for number, target in enumerate(targets[:-1], 1):
        if cause := _cause(number):
            scene.output(target, 1, cause, stream="err")
            parts = ErrorParts(exit_code=1, cause=cause, ending="exit code 1")
            error = f"{cause} (exit code 1)"
            scene.end(target, 1, "failed", after_s=3, error=error, error_parts=parts)
            scene.close(target, "failed")
        elif target != _HUNG:
            scene.end(target, 1, "changed", after_s=3)
            scene.close(target)
    scene.output(targets[-1], 1, "Setting up player (2.1)")
    return scene
