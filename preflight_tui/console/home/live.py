"""Keep reachability, apps and health fresh while home is visible, once the operator has asked.

The first refresh is a job like any other: it is announced, and may ask for passwords. The later
ones are rounds (:mod:`.refresher`). They never prompt, and leave alone a target
that is in a run or has refused its login. A round logs in to a target once. It asks for the
apps, or runs the health checks of one playbook, in turn; these leave no record
(:mod:`preflight.watch.refresh`). Where sudo has refused the stored password, a round only tests the
connection.

While the wall covers home, the same rounds serve the machines on its page.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Coroutine, Mapping, Sequence

from textual.dom import DOMNode

from preflight.errors import EXIT_CANCELLED, EXIT_FAILED
from preflight.status.answers import Condition, condition_of
from preflight.status.targets import TargetStatus
from preflight_tui.console.actions.jobs import Jobs
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.home.health import due_checks, health_command
from preflight_tui.console.home.refresher import GROUP, Known, Refresher
from preflight_tui.console.home.session import Session
from preflight_tui.console.keys.table import key_name
from preflight_tui.views.status.fleet import format_age
from preflight_tui.views.status.verdict import overdue_since
from preflight_tui.views.text.parts import Item, clickable
from preflight_tui.views.text.wording import pluralize

_JOB = "contact"
_TICK_S = 2.5


class _Commands(Jobs):
    """Runs the commands of the refreshes, with the passwords that were typed for the first."""

    def __init__(self, home: Session, typed: Mapping[str, str] | None = None) -> None:
        super().__init__(home.app, {})
        self.may_prompt = True
        self.sudo = home.jobs.sudo  # a machine gets the password that it has accepted
        self._console_jobs = home.jobs
        self.typed = dict(typed or {})  # unlike ``answers``, it outlives a target's failure

    async def ask_secret(self, question: str) -> str | None:
        known = self._console_jobs.answers
        if question not in self.typed and (self.may_prompt or question in known):
            if (answer := await self._console_jobs.ask_secret(question)) is None:
                return None
            self.typed[question] = answer
        self.answers.update(self.typed)
        return self.typed.get(question)


def _whose_turn(
    checks: Mapping[str, Sequence[str]], turns: Counter[str], with_apps: Collection[str]
) -> dict[str, list[str]]:
    """Keep at most one playbook for each target. Those ``with_apps`` leave a last turn for them."""
    choices: dict[str, list[str]] = {}
    for path, among in checks.items():
        for name in among:
            choices.setdefault(name, []).append(path)
    due: dict[str, list[str]] = {}
    for name, paths in choices.items():
        turns_per_round = len(paths) + 1 if name in with_apps else len(paths)
        if (turn := turns[name] % turns_per_round) < len(paths):
            due.setdefault(paths[turn], []).append(name)
    turns.update(choices.keys())
    return due


async def _start(
    group: asyncio.TaskGroup, command: Coroutine[object, object, ChildExit]
) -> asyncio.Task[ChildExit]:
    """Give a command a head start: few processes then run at once, and a hang stops no other."""
    task = group.create_task(command)
    await asyncio.wait([task], timeout=_TICK_S)
    return task


class Live:
    """The refreshes of one project. ``names`` are the targets that the operator has asked for."""

    def __init__(self, home: Session) -> None:
        self.names: set[str] = set()
        self.visible: Callable[[], Collection[str]] = tuple
        """Returns the targets whose rows are on the screen. They are refreshed more often."""
        self.passwords: dict[str, str] = {}
        """What was typed for the last refresh, unless a target refused any of it."""
        self._home = home
        self._commands = _Commands(home)
        self._has_failed = self._job_blocks_rounds = False
        self._turns: Counter[str] = Counter()  # each target's rounds so far
        self.refresher = Refresher(on_absence=self._turns.clear)  # health has the first turn

    @property
    def is_busy(self) -> bool:
        """Whether a round is in progress."""
        return bool(self.names and self.refresher.health.running)

    def note(self) -> Item:
        """Say in the header whether the list is live, or how old its visible rows are."""
        total = len(self._home.overview.targets)
        key = key_name("home.refresh", self._home.app.key_overrides)

        def hint(text: str, style: str) -> tuple[str, str]:
            return clickable(text, style, "home.refresh")

        if self.names:
            now, shown = self._home.now(), self.names.intersection(self.visible())
            times = [overdue_since(status, now) for status in self._refreshable(shown)]
            if oldest := min(filter(None, times), default=""):
                remedy = "refreshing…" if self.is_busy else f"{key} refreshes"
                return Item([hint(f"{format_age(oldest, now)} old: {remedy}", "warning")], 1)
            part = f" on {len(self.names)} of {total}" if len(self.names) < total else ""
            return Item([(f" LIVE{part} ", "hit-now")], 1)
        if self._has_failed:
            return Item([hint(f"no longer live: {key} tries again", "warning")], 1)
        return Item([("not live: ", "warning"), hint(key, "key"), hint(" refreshes", "muted")], 1)

    def refresh(self, names: Sequence[str]) -> None:
        """Contact the targets now, and keep them fresh from then on."""
        text = f"contacting {pluralize(len(names), 'machine')}"
        self._home.jobs.start(_JOB, text, lambda: self._contact(names))

    async def _contact(self, names: Sequence[str]) -> None:
        home, commands = self._home, _Commands(self._home)
        self._job_blocks_rounds = True
        commands.sudo.outdated.difference_update(names)
        result = await commands.run_command(["facts", *home.target_args(names)], asks_for_sudo=True)
        await home.reload(force=False)
        if result.code <= EXIT_FAILED:  # a target that is down shows in its row
            home.jobs.describe(_JOB, "checking apps and health")
            up = [status.host.name for status in home.statuses(names) if status.reachable]
            result = await self._read_apps(commands, up)
            if not result.code:
                checks = await self._checks_for(commands, up)
                # Refused passwords are known by now, so what was live need not wait for the checks.
                self._go_live(commands, [name for name in names if name in self.names])
                result = await self._check(commands, checks)
        no_login = any(status.contact == "no_login" for status in home.statuses(names))
        if result.code or no_login or commands.sudo.outdated.intersection(names):
            home.jobs.answers.clear()  # one of them may have been mistyped
        self.passwords = dict(home.jobs.answers)
        if result.code:
            home.jobs.show_failure("The machines were not refreshed", result)
        else:
            self._go_live(commands, names)

    def _go_live(self, commands: _Commands, names: Sequence[str]) -> None:
        """Begin the rounds after one rest, with the passwords that ``commands`` was given."""
        self._commands = _Commands(self._home, commands.typed)
        self._job_blocks_rounds = False
        self._turns.clear()
        self.refresher.notice_absence()  # there were no ticks while home was not live
        self.refresher.health.end_rests()
        self.refresher.health.tried_at.update(dict.fromkeys(names, self.refresher.clock()))
        self.start(names)

    def _blocking_jobs(self) -> set[str]:
        return {job for job in self._home.jobs.activities if job != _JOB or self._job_blocks_rounds}

    def start(self, names: Collection[str]) -> None:
        """Include targets in the rounds."""
        self._commands.may_prompt = self._has_failed = False
        if names and not self.names:
            self._home.app.run_worker(self._keep_ticking, group=GROUP)
        self.names.update(names)

    def stop(self) -> None:
        """End the rounds, and forget the passwords."""
        self.names, self.passwords = set(), {}
        self._commands = _Commands(self._home)
        self._home.jobs.stop(GROUP)

    def hurry(self, names: Collection[str]) -> None:
        """Refresh targets without waiting, because a run has just worked on them."""
        self.refresher.health.hurry(names)
        for name in names:
            self._turns[name] = -1  # the run has renewed its health, but not its apps

    async def _keep_ticking(self) -> None:
        while True:
            await asyncio.sleep(_TICK_S)
            self.tick()

    def tick(self) -> None:
        """Advance the ages, and start the rounds that are due."""
        home = self._home
        self.refresher.notice_absence()
        if not self.names or not home.is_visible or _JOB in self._blocking_jobs():
            return
        self._start_due(home.app, self.names, self.visible(), self._round)
        home.redraw()

    def check_for_wall(self, wall: DOMNode, names: Sequence[str]) -> None:
        """Start the wall's rounds, unless a job may be working on the same machines."""
        if not self._blocking_jobs():
            self._start_due(wall, names, names, self._wall_round)

    def _start_due(
        self,
        owner: DOMNode,
        among: Collection[str],
        visible: Collection[str],
        work: Callable[[list[str]], Awaitable[None]],
    ) -> None:
        known: dict[str, Known] = {}
        for status in self._refreshable(among):
            judged_at = [each.at for each in status.verdicts if not each.is_awaited]
            known[status.host.name] = Known(status, (status.apps, judged_at))
        self.refresher.start_due(
            self.refresher.health, work, owner, known=known, visible=visible, failing=self._failing
        )

    def _refreshable(self, names: Collection[str]) -> list[TargetStatus]:
        statuses = self._home.statuses([*names])
        return [each for each in statuses if not each.active_run and each.contact != "no_login"]

    def _failing(self) -> set[str]:
        """Return the machines whose refreshes spend their time in timeouts and retries."""
        return {
            each.host.name
            for each in self._home.overview.targets
            if each.reachable is False
            or each.verdict == "unhealthy"
            or (each.apps and each.apps.error.startswith("no answer"))
        }

    async def _round(self, names: list[str]) -> None:
        home, commands, was_failing = self._home, self._commands, self._failing()
        was_down = [each.host.name for each in home.statuses(names) if each.contact == "down"]
        without_root = [name for name in names if name in home.jobs.sudo.outdated]
        others = [name for name in names if name not in without_root]
        checks = _whose_turn(await self._checks_for(commands, others), self._turns, others)
        checked = {name for among in checks.values() for name in among}
        async with asyncio.TaskGroup() as group:
            if without_root:  # they can still show that they answer
                await _start(
                    group, commands.run_command(["facts", *home.target_args(without_root)])
                )
            unchecked = [name for name in others if name not in checked]
            tasks = [await _start(group, self._read_apps(commands, unchecked))]
            for path, among in checks.items():
                tasks.append(await _start(group, self._check(commands, {path: among})))
        self.hurry(checked & (was_failing ^ self._failing()))  # or "up 20m" stays beside a crash
        for status in home.statuses(was_down):
            if status.reachable:  # its verdict is from before it came back
                self.refresher.health.hurry([status.host.name])
                self._turns[status.host.name] = 0
        has_failed = any(task.result().code for task in tasks)
        if has_failed and not home.overview.problems:  # a broken inventory has its own screen
            self.stop()
            self._has_failed = True
            home.redraw()

    async def _wall_round(self, names: list[str]) -> None:
        """The wall shows no apps, so a machine is asked for them only while one is marked as down.

        A command that fails is not reported: its verdicts grow old, and the wall shows their age.
        """
        home, before = self._home, self._home.statuses(names)
        with_apps = [each.host.name for each in before if condition_of(each) is Condition.APP_DOWN]
        checks = _whose_turn(await due_checks(home, names, or_first=True), self._turns, with_apps)
        commands = _Commands(home, self.passwords | home.jobs.answers)
        commands.may_prompt = False
        async with asyncio.TaskGroup() as group:
            for path, among in checks.items():
                command = [*health_command(home, path, among), "--for-home"]
                await _start(group, commands.run_command(command))
            if unchecked := sorted(set(with_apps).difference(*checks.values())):
                await home.read_apps(unchecked, commands, asks_for_sudo=False)
        await asyncio.shield(home.reload(force=False))  # the wall may close meanwhile

    async def _checks_for(self, commands: _Commands, names: Sequence[str]) -> dict[str, list[str]]:
        """Return the targets of each playbook with health checks."""
        if not commands.may_prompt:  # sudo may have refused a moment ago
            names = [name for name in names if name not in commands.sudo.outdated]
        return await due_checks(self._home, names, or_first=True)

    async def _read_apps(self, commands: _Commands, names: Sequence[str]) -> ChildExit:
        result = ChildExit(0, "")
        if names:
            result = await self._home.read_apps(names, commands, asks_for_sudo=commands.may_prompt)
        await self._home.reload(force=False)
        return result

    async def _check(self, commands: _Commands, checks: Mapping[str, Sequence[str]]) -> ChildExit:
        """Run health checks. Return a failure of the command."""
        home = self._home
        for path, among in checks.items():
            command = [*health_command(home, path, among), "--for-home"]
            result = await commands.run_command(command, asks_for_sudo=commands.may_prompt)
            await home.reload(force=False)
            # A playbook that is being edited may not load. Its verdicts then stay, and grow old.
            if result.code == EXIT_CANCELLED or (result.code and commands.may_prompt):
                return result
        return ChildExit(0, "")
