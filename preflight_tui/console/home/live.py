"""Keep reachability, apps, health and the wall's pictures fresh, once the operator has asked.

Each refresh of each machine is a worker that waits for one order to the :mod:`.refresher`. A
machine is *asked* from ``r`` until its refresh ends. Only then may it prompt, report a failure, or
get a password that it has refused before.

The child decides which health checks run (:mod:`preflight.engine.asked_checks`), and reports what
it has skipped.

A worker ends only after home has read what it found. Otherwise the next refresh could begin before
a refusal is known.

A refresh logs in once, for the apps and the health checks of all the machine's playbooks, and is
not recorded as a run. A slow machine keeps its verdict until its health check times out. A machine
that only waits for its wave in a rollout is still refreshed. Secrets other than login and sudo
passwords are remembered only while the home screen is live.

An unreachable machine is retried on the usual schedule, and a rejected SSH key every 15 minutes.
A rejected password waits for ``r``, even if the machine rejected it only because it was booting.
If only sudo rejected the password, refreshes still test whether the machine is reachable.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection, Sequence
from functools import partial

from textual.dom import DOMNode
from textual.worker import Worker

from preflight.errors import EXIT_FAILED
from preflight.status.targets import TargetStatus
from preflight.watch.refresh.messages import AppsListed, Order, Skipped
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.home.refresher import Refresher
from preflight_tui.console.home.schedule import Schedule
from preflight_tui.console.home.session import Session
from preflight_tui.console.keys.table import key_name
from preflight_tui.views.status.fleet import format_age
from preflight_tui.views.status.verdict import overdue_since
from preflight_tui.views.text.clock import parse_timestamp
from preflight_tui.views.text.console_advice import for_console
from preflight_tui.views.text.parts import Item, clickable
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import pluralize

_GROUP = "live"
_TICK_S = 2.5
_ABSENCE_S = 6.0  # over two ticks
_GATHER_S = 0.3  # the findings of this time are read together
_REFUSED_KEY_REST_S = 900  # by default, fail2ban counts the failures of ten minutes


class Live:
    """The refreshes of one project. ``names`` are the targets that home keeps fresh."""

    def __init__(self, home: Session) -> None:
        self.names: set[str] = set()
        self.visible: Callable[[], Collection[str]] = tuple
        """Returns the targets whose rows are on the screen. They are refreshed more often."""
        self.clock: Callable[[], float] = time.monotonic
        self.time_of_day = time.time  # unlike ``clock``, it goes on while a laptop sleeps
        self.pictures, self.health = Schedule(10), Schedule(30)
        self.refresher = Refresher(home, self._on_apps)
        self._home = home
        self._awake_at = self.time_of_day()
        self._asked: set[str] = set()  # whose refresh has yet to begin
        self._answering: set[str] = set()  # and those where it has begun
        self._skipped: dict[str, Skipped] = {}  # by each machine's last refresh
        self._due_once: set[str] = set()  # closed, but the wall was asked for them
        self._wall: DOMNode | None = None
        self._wall_page: Collection[str] = ()
        self._quick_screens: Collection[str] = ()
        self._workers: dict[tuple[Schedule, str], Worker[None]] = {}
        self._listings: list[AppsListed] = []
        self._next_reading: asyncio.Event | None = None
        self._prompting = asyncio.Lock()
        self._is_declined = self._has_reported = False

    @property
    def is_busy(self) -> bool:
        """Whether the health of any machine is being refreshed."""
        return bool(self.names and self.health.busy)

    def note(self) -> Item:
        """Say in the header whether the list is live, or how old its visible rows are."""
        home = self._home
        key = key_name("home.refresh", home.app.key_overrides)

        def hint(text: str, style: str) -> tuple[str, str]:
            return clickable(text, style, "home.refresh")

        if not self.names:
            return Item(
                [("not live: ", "warning"), hint(key, "key"), hint(" refreshes", "muted")], 1
            )
        if self._answering:
            return Item([(f"◔ contacting {_describe(self._answering)}…", "checking")], 1)
        if waiting := self.waiting_note(self.names, "home.refresh"):
            return waiting
        now, shown = home.now(), home.statuses([*self.names.intersection(self.visible())])
        overdue = {
            each.host.name: at
            for each in shown
            if self.is_watched(each)
            if (at := overdue_since(each, now))
        }
        if overdue:
            awaited = self.health.busy.intersection(overdue)
            remedy = f"refreshing {_describe(awaited)}…" if awaited else f"{key} refreshes"
            age = format_age(min(overdue.values()), now)
            return Item([hint(f"{age} old: {remedy}", "warning")], 1)
        total = len(home.overview.targets)
        part = f" on {len(self.names)} of {total}" if len(self.names) < total else ""
        in_service = (each for each in home.statuses([*self.names]) if not each.host.out_of_service)
        if closed := sum(not self.is_open(each) for each in in_service):
            part += f", {closed} closed"
        return Item([(f" LIVE{part} ", "hit-now")], 1)

    def waiting_note(self, names: Collection[str], key_id: str) -> Item | None:
        """Say so if the health checks of any of these machines wait for a key."""
        reasons = {self._skipped[name] for name in self._waiting(names)}
        if not reasons:
            return None
        subject = "checks edited" if "edited" in reasons else "new checks"
        key = key_name(key_id, self._home.app.key_overrides)
        return Item([(f"{subject}: {key} runs them", "warning")])

    def _waiting(self, names: Collection[str]) -> list[str]:
        waiting = [name for name in names if self._skipped.get(name) in ("edited", "unasked")]
        return [each.host.name for each in self._home.statuses(waiting)]  # still in the inventory

    def is_open(self, status: TargetStatus) -> bool:
        home, host = self._home, status.host
        if host.out_of_service:
            return False
        try:
            return home.overview.project.watch.is_open(host.name, host.groups, home.now())
        except (LookupError, ValueError, OSError):  # a bad period or zone: the project warns of it
            return True

    def is_watched(self, status: TargetStatus) -> bool:
        """Whether a machine should be fresh: it is open, and no apply is changing it."""
        is_changing = status.active_run and self._skipped.get(status.host.name) == "busy"
        return not is_changing and self.is_open(status)

    def refresh(self, names: Sequence[str]) -> None:
        """Make the targets due now, and keep them fresh from then on."""
        self._asked.update(names)
        self.ask_again()
        self.start(names)
        self.tick()

    def ask_again(self) -> None:
        """Let what the operator has just asked for prompt, and report its first failure."""
        self._is_declined = self._has_reported = False
        self.refresher.ask_again()

    def start(self, names: Collection[str]) -> None:
        """Keep targets fresh with today's health checks, without asking for any password."""
        self._ask_for_checks(names)
        if names and not self.names:
            self._home.app.run_worker(self._keep_ticking, group=_GROUP)
        self.names.update(names)

    def ask_for_wall(self, names: Sequence[str]) -> None:
        """Let the wall run today's health checks, on a closed machine once."""
        self.ask_again()
        self._ask_for_checks(names)
        statuses = self._home.statuses(names)
        self._due_once.update(each.host.name for each in statuses if not self.is_open(each))

    def _ask_for_checks(self, names: Collection[str]) -> None:
        self.refresher.ask_for_checks(names)
        for name in self._waiting(names):
            del self._skipped[name]

    async def repeat(self, names: Sequence[str]) -> None:
        """Refresh machines once, as the clock would, even if home is not live."""
        home = self._home
        names = [each.host.name for each in home.statuses(names) if self._may_repeat(each)]
        try:
            await asyncio.gather(
                *(self._refresh(n, is_visible=True, is_asked=False) for n in names)
            )
        finally:
            if not (self.names or self._wall or self.refresher.has_orders):
                self.refresher.close()
        if waiting := self._waiting(names):
            key = key_name("home.refresh", home.app.key_overrides)
            home.app.notify(f"The health checks of {_describe(waiting)} wait for {key}.")

    def stop(self) -> None:
        self.names, self._asked, self._answering = set(), set(), set()
        self._home.jobs.stop(_GROUP)
        self.refresher.close()

    def hurry(self, names: Collection[str]) -> None:
        """Refresh targets without waiting, as after a run on them."""
        self.health.hurry(names)

    async def _keep_ticking(self) -> None:
        while True:
            await asyncio.sleep(_TICK_S)
            self.tick()

    def tick(self) -> None:
        """Advance the ages, and start the refreshes that are due."""
        home = self._home
        self.catch_up()
        if self.names and home.app.at_home:
            visible = () if self._wall else set(self.visible())
            self._start_due(home.app, self.names.difference(self._wall_page) | self._asked, visible)
            home.redraw()

    def catch_up(self) -> None:
        """Call this at every tick. A shell, an editor, Ctrl-Z and sleep all stop the ticks."""
        before, self._awake_at = self._awake_at, self.time_of_day()
        if self._awake_at - before > _ABSENCE_S:
            self.pictures.resume(self.clock())
            self.health.resume(self.clock())
        for (schedule, name), worker in [*self._workers.items()]:
            if worker.is_cancelled:  # perhaps before its start, so it cannot clean up after itself
                schedule.busy.discard(name)
                del self._workers[schedule, name]
        self._announce_new_keys()

    def serve_wall(
        self, wall: DOMNode, page: Sequence[str], checked: Sequence[str], quick: Collection[str]
    ) -> None:
        """Refresh those of its page that are ``checked``, unless a job may be working on them.

        The screens that are ``quick`` to capture get their next picture with the same login.
        """
        self._wall, self._wall_page, self._quick_screens = wall, page, quick
        if not self._home.jobs.activities:
            self._start_due(wall, checked, checked)

    def leave_wall(self) -> None:
        self._wall, self._wall_page, self._quick_screens = None, (), ()
        self._due_once.clear()
        if not self.names:
            self.refresher.close()
        self._home.app.call_later(self._announce_new_keys)

    def begin(
        self, schedule: Schedule, name: str, owner: DOMNode, work: Callable[[], Awaitable[float]]
    ) -> None:
        """Start a refresh, whose ``work`` may return a longer rest. Closing ``owner`` ends it."""

        async def run() -> None:
            rest_s = await work()
            self.catch_up()  # it can end before the first tick after an absence
            self._workers.pop((schedule, name), None)
            schedule.end(name, self.clock(), rest_s)

        schedule.begin(name, self.clock())
        self._workers[schedule, name] = owner.run_worker(run, group=_GROUP)

    def _start_due(self, owner: DOMNode, among: Collection[str], visible: Collection[str]) -> None:
        statuses = self._home.statuses([*among])
        names = [each.host.name for each in statuses if self._may_repeat(each)]
        asked = [each.host.name for each in statuses if each.host.name in self._asked]
        for name in (*self.health.due(names, visible, self.clock()), *asked):
            if name in self.health.busy:
                continue
            self._due_once.discard(name)
            if is_asked := name in self._asked:
                self._asked.remove(name)
                self._answering.add(name)
            work = partial(self._refresh, name, is_visible=name in visible, is_asked=is_asked)
            self.begin(self.health, name, self._home.app if is_asked else owner, work)

    def _may_repeat(self, status: TargetStatus) -> bool:
        """A stored password would be sent again, and that could lock the account."""
        if not (self.is_open(status) or status.host.name in self._due_once):
            return False
        if status.contact != "no_login":
            return True
        if any(hop.password for hop in (status.host, *(status.host.jump or ()))):
            return False
        return self._home.now() - parse_timestamp(status.sighting.checked_at) >= _REFUSED_KEY_REST_S

    async def _refresh(self, name: str, *, is_visible: bool, is_asked: bool) -> float:
        home = self._home
        has_root = is_asked or name not in home.jobs.sudo.outdated
        if with_picture := name in self._quick_screens and name not in self.pictures.busy:
            self.pictures.end(name, self.clock())
        order = Order(
            target=name,
            kind="health" if has_root else "login",
            with_picture=with_picture,
            is_visible=is_visible,
            is_asked=is_asked,
            may_wake=is_asked,
            facts=home.choices.columns.facts,
        )
        await self._carry_out(order, "The machines were not refreshed")
        self._answering.discard(name)
        if is_asked and len(self._answering) <= 1:
            home.redraw()
        return 0

    async def capture(self, name: str, *, is_asked: bool, may_wake: bool) -> bool:
        """Capture a screen into the gallery. Return whether that could be tried."""
        is_visible = name in self._wall_page
        order = Order(
            target=name, kind="picture", is_visible=is_visible, is_asked=is_asked, may_wake=may_wake
        )
        return await self._carry_out(order, "The screens were not captured")

    async def _carry_out(self, order: Order, failure_title: str) -> bool:
        """Return whether it could be tried. If not, the findings grow old, and show their age."""
        jobs, refresher = self._home.jobs, self.refresher
        if order.is_asked:
            jobs.sudo.outdated.discard(order.target)
            refresher.may_ask.add(order.target)
        try:
            done = await refresher.carry_out(order)
            while order.is_asked and done.error and await self._obtain(done.question):
                done = await refresher.carry_out(order)
        finally:
            if order.is_asked:
                refresher.may_ask.discard(order.target)
        if order.kind != "picture":
            self._skipped[order.target] = done.skipped
        if order.is_asked and done.error and not (done.question or self._has_reported):
            self._has_reported = True
            jobs.answers.clear()  # one of them may have been mistyped
            refresher.answers.clear()
            jobs.show_failure(failure_title, ChildExit(EXIT_FAILED, for_console(done.error)))
        await self._read_soon().wait()
        return not done.error

    async def _obtain(self, question: str) -> bool:
        """Ask for a secret, once for all machines. Return whether it is known now."""
        if not question:
            return False
        answers = self.refresher.answers
        async with self._prompting:
            if question not in answers and not self._is_declined:
                if answer := await self._home.jobs.ask_secret(question):
                    answers[question] = answer
                self._is_declined = not answer
        return question in answers

    def _on_apps(self, listed: AppsListed) -> None:
        self._listings.append(listed)
        self._read_soon()

    def _read_soon(self) -> asyncio.Event:
        """Have home read what is stored by now. The event is set once it has."""

        async def read(is_read: asyncio.Event) -> None:
            await asyncio.sleep(_GATHER_S)
            listings, self._listings, self._next_reading = self._listings, [], None
            if listings:
                logs = {each.target: each.log for each in listings if each.log is not None}
                await self._home.show_apps(logs, self.refresher.answers)
            await self._home.reload(force=False)
            is_read.set()

        if self._next_reading is None:
            self._next_reading = asyncio.Event()
            self._home.app.run_worker(partial(read, self._next_reading))
        return self._next_reading

    def _announce_new_keys(self) -> None:
        """They wait while a dialog is open, which the notice could cover."""
        home, keys = self._home, self.refresher.new_keys
        if keys and home.app.screen_stack and (home.is_visible or home.app.screen is self._wall):
            home.jobs.announce_new_keys([keys.pop(0) for _ in range(len(keys))])


def _describe(names: Collection[str]) -> str:
    return plain(min(names)) if len(names) == 1 else pluralize(len(names), "machine")
