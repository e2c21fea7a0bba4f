"""A built-in action is one task in the output, the grid and the cancel dialog."""

from preflight.events import Diagnostic, PlannedAction, PlannedTask, TargetStarted
from preflight_tui.demo.scene import Scene

STEPS = ("Read the group", "Account", "Packages", "Start")


def installing():
    """Return a run of one task on one machine, in its third step."""
    scene = Scene()
    scene.start(["lobby"], [])
    scene.tasks = [PlannedTask(key=f"kiosk/{name}", name=name, module="shell") for name in STEPS]
    action = PlannedAction(key="kiosk", name="Kiosk", uses="preflight/linux-kiosk")
    scene.emit(TargetStarted(target="lobby", transport="ssh", tasks=scene.tasks, actions=[action]))
    scene.begin("lobby", 0)
    scene.output("lobby", 0, "1001")
    scene.end("lobby", 0, "ok")
    scene.run("lobby", 1, "changed", message="created the account", after_s=60)
    scene.begin("lobby", 2, "apply")
    scene.output("lobby", 2, "Unpacking mpv")
    return scene


async def test_a_warning_and_a_failure_keep_their_output(console):
    scene = installing()
    scene.emit(Diagnostic(level="warning", target="lobby", task="kiosk/Packages", summary="old"))
    scene.output("lobby", 2, "mpv is old")
    scene.end("lobby", 2, "ok")
    scene.begin("lobby", 3)
    scene.output("lobby", 3, "no display")
    scene.end("lobby", 3, "failed", error="exit 1")
    async with console(scene.lines, size=(80, 24), keys=("2",)) as ui:
        await ui.sees("~ Account", "mpv is old", "no display", "Start: failed", "exit 1")
