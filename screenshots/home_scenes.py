"""Fixed projects for the snapshots of the home screen."""

from __future__ import annotations

import asyncio
import atexit
import io
import itertools
import shutil
import tempfile
from collections.abc import Callable, Collection, Sequence
from datetime import UTC
from functools import cache, partial
from pathlib import Path

import msgspec

from preflight.engine.queries import read_action
from preflight.errors import Problem
from preflight.events import (
    Capabilities,
    Change,
    Counts,
    RunFinished,
    RunStarted,
    TargetCounts,
    TargetInfo,
)
from preflight.events.masking import Secrets
from preflight.fetch.log_text import LogUpdate
from preflight.history.changes.rows import Apply, ChangedTask, ChangeRow
from preflight.history.findings import Assessment, Cause, PendingTask, Uncertainty
from preflight.history.target_history import Health, Result, TargetHistory
from preflight.plugins.descriptors import Descriptor, LastStart
from preflight.plugins.discovery import DiscoveredPlugin, Discovery
from preflight.project.git_state import Commit, Position
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.layers import InventoryVariables
from preflight.project.inventory.loader import Project
from preflight.project.inventory.variable_files import Layer
from preflight.project.rollout import RolloutOptions
from preflight.records.apps import App, AppList
from preflight.records.columns import Columns
from preflight.records.gallery import Gallery, Screenshot
from preflight.records.last_seen import Sighting
from preflight.records.run_folders import PastRun
from preflight.status.targets import TargetStatus
from preflight.watch.refresh.messages import Done
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.feed.history import KnownRun
from preflight_tui.console.home import tabs
from preflight_tui.console.home.action_browser import ActionsScreen
from preflight_tui.console.home.changes import ChangesScreen, Listing, Question
from preflight_tui.console.home.live import Live
from preflight_tui.console.home.model import Overview
from preflight_tui.console.home.plugins import ProjectPluginsScreen
from preflight_tui.console.home.preview import Extras, read_extras
from preflight_tui.console.home.session import Session
from preflight_tui.console.home.targets import TargetsScreen
from preflight_tui.console.home.validation import Finding, Report
from preflight_tui.console.interface import Options
from preflight_tui.demo.exhibits import draw_black, draw_exhibits
from preflight_tui.views.changes.commit_text import commit_lines
from preflight_tui.views.changes.entries import group_changes
from preflight_tui.views.text.parts import Parts
from screenshots.fleet_scenes import LOG, NOW, ago, fleet, log_of

_GROUPS = {"lobby": 3, "gallery": 6, "cinema": 2, "shop": 2, "signage": 4}
_MAX_PICTURES = 40
_TASKS = ["Sign in automatically", "Install the player", "Sync the slides", "Set the start page"]
_REPORTS = {
    "site.yml": Report(
        name="Set up the kiosks",
        tasks=_TASKS,
        tags=["content", "system"],
        rollout=RolloutOptions(waves="1,rest", soak="2m"),
    ),
    "content.yml": Report(name="Spring exhibition", tasks=_TASKS[2:]),
    "updates.yml": Report(errors=[Finding("unknown key 'rebot'", "updates.yml", 7)]),
}


def _target(group: str, number: int, address: str) -> TargetStatus:
    name, is_linux = f"{group}-{number:02}", group == "signage"
    transport = "ssh" if is_linux else "winrm"
    host = Host(name=name, address=address, transport=transport, groups=[group])
    system, version = ("debian", "12") if is_linux else ("Windows", "11")
    sighting = Sighting(
        checked_at=ago(4),
        reachable=True,
        seen_at=ago(4),
        info=TargetInfo(name=system, version=version),
        facts_at=ago(4),
        raw_facts=msgspec.Raw(msgspec.json.encode({"os": {"name": system, "version": version}})),
    )
    applied = Result(ago(840), "5c1e", "apply", "site.yml", "ok", 2)
    status, error, found = "ok", "", Assessment({"site.yml": ago(35)})
    if name in ("lobby-03", "gallery-02", "gallery-05"):
        tasks = _TASKS[2 if group == "lobby" else 3 :]
        found.pending.extend(PendingTask("site.yml", task, task, ago(35)) for task in tasks)
    elif name == "shop-02":
        status, error = "failed", "Install the player: the disk is full"
        failure = Uncertainty(Cause.FAILED, "site.yml", {"player": _TASKS[1]}, ago(35))
        found.uncertainties.append(msgspec.structs.replace(failure, detail="the disk is full"))
    elif name == "gallery-06":
        found.uncertainties.append(Uncertainty(Cause.EDITED, "content.yml", {"content": _TASKS[3]}))
    elif name == "cinema-02":
        found.playbooks["site.yml"] = ago(6 * 1440)
    elif name == "gallery-04":
        status, error = "unreachable", "no route to host"
        sighting = msgspec.structs.replace(sighting, reachable=False, seen_at=ago(840), error=error)
    checked = Result(ago(35), "7f3a", "check", "site.yml", status, len(found.pending), error)
    history = TargetHistory([checked, applied])
    history.health["site.yml"] = Health("healthy", "", ago(4), "7f3a", "site.yml")
    if name == "signage-02":
        cause = "the screen stayed blank"
        history.health["site.yml"] = Health(
            "unhealthy",
            f"Screen: {cause}",
            ago(4),
            "7f3a",
            "site.yml",
            failed_check="Screen",
            cause=cause,
        )
    if name == "signage-04":
        history.results.insert(0, Result(ago(1), "91bd", "apply", "site.yml", "unfinished"))
    if name in ("lobby-03", "cinema-01"):
        history.restart_cause, history.restart_at = _TASKS[1], ago(840)
        found.uncertainties.append(Uncertainty(Cause.RESTART, at=ago(840), detail=_TASKS[1]))
    app = App(name="player", state="healthy", build="1.4", uptime_s=270_000, log=LOG)
    if name == "signage-02":
        app = App(name="player", state="unhealthy", build="1.4", crashes=3, log=LOG)
    apps = AppList(asked_at=ago(4), apps=[app]) if sighting.reachable else None
    active_run = "91bd" if name == "signage-04" else ""
    return TargetStatus(host, sighting, history, active_run, found, apps=apps)


def _run(run_id: str, minutes: int, targets: int, ok: int | None) -> KnownRun:
    started = RunStarted(
        ts=ago(minutes),
        mode="check" if run_id == "7f3a" else "apply",
        playbook="Set up the kiosks",
        path="site.yml",
        targets=[f"{group}-{n + 1:02}" for group in _GROUPS for n in range(_GROUPS[group])][
            -targets:
        ],
        version="",
    )
    finished = RunFinished(
        status="ok" if ok == targets else "failed",
        tasks=Counts(),
        targets=TargetCounts(ok=ok or 0, unreachable=targets - (ok or 0)),
        exit_code=int(ok != targets),
        elapsed_ms=74_000,
    )
    run = PastRun(
        run_id=run_id, folder=Path(run_id), started=started, finished=finished if ok else None
    )
    return KnownRun(run, ok is None)


def _museum() -> Overview:
    targets = [
        _target(group, number, f"192.0.2.{subnet}{number}")
        for subnet, (group, count) in enumerate(_GROUPS.items(), 1)
        for number in range(1, count + 1)
    ]
    project = Project(
        folder=Path(),
        project="city-museum",
        environment="production",
        vars={"start_page": "index.html", "volume": 40},
        groups=list(_GROUPS),
        variables=InventoryVariables(
            groups={
                name: [Layer(f"group {name}", {"start_page": f"{name}.html"})] for name in _GROUPS
            }
        ),
        hosts=[status.host for status in targets],
        has_inventory=True,
    )
    runs = [_run("7f3a", 36, 17, 15), _run("91bd", 50, 1, None), _run("5c1e", 841, 17, 17)]
    return Overview(project=project, targets=targets, playbooks=[*map(Path, _REPORTS)], runs=runs)


def _fleet_with_facts() -> Overview:
    overview = fleet(200)
    overview.project = msgspec.structs.replace(overview.project, facts={"celsius": "sensors"})
    for number, status in enumerate(overview.targets):
        used = 5 + number * 37 % 229
        disk = {"path": "/srv", "total_gb": 240, "used_gb": used, "free_gb": 240 - used}
        facts = {"disks": [disk], "memory": {"available_gb": number * 7 % 120 / 10}}
        sighting = msgspec.structs.replace(
            status.sighting,
            raw_facts=msgspec.Raw(msgspec.json.encode(facts)),
            own_facts={"celsius": str(38 + number % 31)},
        )
        overview.targets[number] = msgspec.structs.replace(status, sighting=sighting)
    return overview


def _broken() -> Overview:
    message = "unknown key 'adress'; did you mean 'address'?"
    problem = Problem(message, file="museum/preflight.yml", line=12)
    return Overview(project=Project(folder=Path("museum")), problems=[problem])


HOME_SCENES = {
    "museum": _museum,
    "fleet-3": partial(fleet, 3),
    "fleet-24": partial(fleet, 24),
    "fleet-200": partial(fleet, 200),
    "fleet-facts": _fleet_with_facts,
    "plain-fleet": partial(fleet, 10, has_exhibits=False),
    "broken-project": _broken,
    "no-project": lambda: Overview(project=Project(folder=Path("museum")), exists=False),
}


class _FixedPlugins(ProjectPluginsScreen):
    def discover(self) -> Discovery:
        problems = {"signage": "", "projector": "", "lights": "it is not executable"}
        plugins = [
            DiscoveredPlugin(
                name=name,
                path=Path(f"plugins/preflight-plugin-{name}"),
                source="",
                problem=problem,
            )
            for name, problem in problems.items()
        ]
        return Discovery(directories=[], plugins=plugins, skipped=[])

    def recall(self, plugin: DiscoveredPlugin) -> Descriptor:
        shared = ["batch", "diff", "params-schema"]
        start = LastStart(at=ago(35), file=(0, 0))  # that of a missing file
        ready = Descriptor(
            last_start=start,
            ready_at=ago(35),
            version="1.4.0",
            protocol_version=2,
            capabilities=Capabilities(host=[*shared, "chunks"], plugin=shared, negotiated=shared),
        )
        failed_start = msgspec.structs.replace(
            start,
            reason="plugin_start",
            error=f"{plugin.path} exited with status 1 before responding to initialize",
            stderr_tail=["cannot open COM3: the port is in use"],
        )
        failed = msgspec.structs.replace(ready, ready_at=ago(4400), last_start=failed_start)
        known = {"signage": ready, "projector": failed}
        return known.get(plugin.name, Descriptor())


class _FixedActions(ActionsScreen):
    def load(self) -> None:
        names = ("autologin", "windows-browser", "windows-power", "windows-quiet-mode")
        refs = [f"preflight/{name}" for name in names]
        self.actions = {ref: read_action(ref, Path()) for ref in refs}


_CHANGES = {
    _TASKS[2]: [Change(path="C:\\Kiosk\\slides\\04-spring.png", after="1.2 MB")],
    _TASKS[3]: [
        Change(
            path="C:\\Kiosk\\player.ini",
            before="[player]\npage=winter.html\nvolume=40\n",
            after="[player]\npage=spring.html\nvolume=40\n",
        )
    ],
}


def _extras(home: Session, status: TargetStatus, picture: tuple[int, int]) -> Extras:
    """Return fixed diffs with the picture."""
    pending = status.assessment.pending if status.assessment else []
    changes = {task: _CHANGES.get(task.name, []) for task in pending}
    return read_extras(home, status, picture)._replace(changes=changes)


@cache
def _gallery(scene: str) -> Gallery:
    """Return a scene's screens: the demo's exhibits, or black on an unhealthy machine."""
    gallery = Gallery(Path(tempfile.mkdtemp(prefix="preflight-scene-")))
    atexit.register(shutil.rmtree, gallery.folder, ignore_errors=True)
    exhibits = draw_exhibits()
    others = itertools.cycle(exhibits.values())
    targets = HOME_SCENES[scene]().targets
    if not any(each.apps for each in targets):
        return gallery
    for status in targets[:_MAX_PICTURES]:
        blank = "#000000" if status.verdict == "unhealthy" else ""
        image = draw_black() if blank else exhibits.get(status.host.name) or next(others)
        png = io.BytesIO()
        image.save(png, "PNG")
        shot = Screenshot(
            target=status.host.name,
            taken_at=ago(4),
            width=image.width,
            height=image.height,
            flat_colour=blank,
            error=status.sighting.error,
        )
        gallery.add(shot, png.getvalue())
    return gallery


def _fixed_targets() -> TargetsScreen:
    screen = TargetsScreen()
    screen.preview.read_extras = _extras
    return screen


_SUBJECTS = {"3f9c2d1": "Open the spring exhibition", "b81e07a": None, "77ac410": "Show winter"}
_PATCH = """\
diff --git a/site.yml b/site.yml
@@ -8,3 +8,3 @@ tasks:
     with:
-      url: winter.html
+      url: spring.html
diff --git a/wifi.conf b/wifi.conf
@@ -1 +1 @@
-psk=winter-2025
+psk=spring-2026
"""
_COMMIT = Commit(
    "3f9c2d1", "Ana", int(NOW.timestamp()) - 54_000, "Open the spring exhibition", _PATCH
)


def _fixed_changes() -> ChangesScreen:
    """Return the tab with an apply whose record is kept, and two older ones."""
    names = [status.host.name for status in _museum().targets]
    page = ChangedTask("page/settings", "Write the settings", "changed", "set url")
    page = page._replace(action="page", action_name=_TASKS[3])
    slides = ChangedTask("slides", _TASKS[2], "changed", "added C:\\Kiosk\\slides\\04-spring.png")
    player = ChangedTask("player", _TASKS[1], "failed", "updated C:\\Kiosk\\player.exe")
    rows: list[ChangeRow] = []
    for run_id, minutes, user, commit, tasks, machines in (
        ("5c1e", 841, "ana", "3f9c2d1", (page, slides), names),
        ("02b7", 4400, "jonas", "b81e07a", (player,), ["signage-02"]),
        ("e6d4", 61_000, "jonas", "77ac410", (page,), names[-4:]),
    ):
        apply = Apply(run_id, ago(minutes), ago(minutes), "Set up the kiosks", user, commit, False)
        rows += [ChangeRow(ago(minutes), name, task, apply) for task in tasks for name in machines]

    def read_listing(project: Path, question: Question) -> Listing:
        wanted = question.machines or names
        return Listing(group_changes(row for row in rows if row.machine in wanted), [])

    def look_up_subjects(home: Session, commits: Collection[str]) -> dict[str, str | None]:
        return _SUBJECTS

    def describe_commit(home: Session, apply: Apply) -> list[Parts]:
        return commit_lines(_COMMIT, Secrets(), UTC)

    screen = ChangesScreen()
    screen.read_listing = read_listing
    screen.look_up_subjects, screen.describe_commit = look_up_subjects, describe_commit
    return screen


class _FixedLive(Live):
    def __init__(self, home: Session) -> None:
        super().__init__(home)
        self.refresher.carry_out = lambda order: asyncio.sleep(0, Done(0))
        self.refresher.ask_for_checks = lambda names: None

    async def capture(self, name: str, *, is_asked: bool, may_wake: bool) -> bool:
        """Contact nothing."""
        return True

    def tick(self) -> None:
        """Contact nothing."""


class _FixedSession(Session):
    scene = ""

    @property
    def gallery(self) -> Gallery:
        return _gallery(self.scene)

    async def ask_for_apps(self, names: Sequence[str]) -> bool:
        """Contact nothing."""
        return True

    async def follow_log(
        self, name: str, path: str, on_update: Callable[[LogUpdate], None], *, as_root: bool
    ) -> str:
        """Show the log of a player that crashes."""
        lines = [f"09:{n:02}:07 playing films/spring-{n % 7}.mp4, 60 fps" for n in range(52)]
        lines += [
            "09:52:07 \x1b[33mWARNING\x1b[0m video memory is 96% full",
            "09:52:09 ERROR cannot decode films/jellyfish.mp4: out of video memory, 512 MB in use",
            "    at Decoder.open (decoder.js:88)",
            "09:52:09 preflight: player ended with exit code 1",
            "09:52:09 preflight: next start in 60 s",
        ]
        on_update(LogUpdate(path, lines))
        return await asyncio.Future[str]()

    async def reload(self, *, force: bool = True) -> None:
        """Keep the scene."""

    async def watch_git(self) -> None:
        """Keep the scene."""

    def keep_columns(self, columns: Columns) -> None:
        """Store nothing."""

    def validate_playbooks(self) -> None:
        """Use the scene's results."""
        self.reports = _REPORTS


class FixedHome(ConsoleApp):
    """The home screen of a scene, with a frozen clock and no access to a real project."""

    def __init__(self, scene: str, options: Options) -> None:
        super().__init__(None, options)
        screens = {
            **tabs.SCREENS,
            "plugins": _FixedPlugins,
            "actions": _FixedActions,
            "targets": _fixed_targets,
            "changes": _fixed_changes,
        }
        overview = HOME_SCENES[scene]()
        targets = {status.host.name: status for status in overview.targets}
        home = _FixedSession(self, self.jobs, overview, screens, _FixedLive, NOW.timestamp)
        self.home, home.scene = home, scene
        if scene == "fleet-facts":
            home.git.position = Position("main", edits=2, behind=3, fetched_at=home.now() - 7200)
        home.read_gallery()
        home.set_apps({name: status.apps for name, status in targets.items() if status.apps})
        home.logs = {name: log_of(status) for name, status in targets.items() if status.apps}
        if scene.startswith("fleet-"):
            home.live.names = set(targets)
