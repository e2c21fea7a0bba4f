"""Carry out a console's orders, each in a task and with a login of its own."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable
from contextlib import AsyncExitStack, suppress
from typing import TYPE_CHECKING

from preflight import debug_log
from preflight.apps import WITHIN_S, failed_listing, list_apps
from preflight.engine.queries import asking_for_sudo, connect, mask_credentials, storable_facts
from preflight.errors import ConfigError, PreflightError, TargetError
from preflight.fetch.follow import last_lines
from preflight.interfaces.target import Target
from preflight.notes.changes import last_change, newer_commit
from preflight.notes.shared import read_shared
from preflight.plugins.discovery import PluginSearch
from preflight.project.inventory.hosts import Host
from preflight.records.apps import AppList, save_apps
from preflight.records.gallery import Gallery
from preflight.records.last_seen import LastSeenRecorder
from preflight.run.scheduling.limiter import SlotPool
from preflight.run.sudo.asker import SudoAsker
from preflight.run.sudo.messages import Operator
from preflight.run.target.custom_facts import collect_facts
from preflight.secrets.vault import pop_identity_variable
from preflight.system.open_files import connections_that_fit
from preflight.targets.ssh.config_commands import renew_match_results
from preflight.watch.refresh.checks import remove_abandoned_records, run_unnoticed
from preflight.watch.refresh.messages import AppsListed, Done, Order, Orders, Skipped
from preflight.watch.refresh.sources import Sources

if TYPE_CHECKING:
    from preflight.screenshots.collect import Camera

_CONCURRENCY = 16
_PATIENCE_S = 10.0  # how long a slow machine may keep another from its turn
_MAX_CONNECTIONS = 256  # including the slow ones
# A visit's health checks are a run of their own, with a record and a socket, to which the other
# runs connect to see whether it lives. A local machine's commands also need pipes.
_FILES_PER_VISIT = 16
_PICTURE_WITHIN_S = 120
_SHARED_PICTURE_WITHIN_S = 5  # the health checks wait for it
_OWN = "own."

Send = Callable[[AppsListed | Done], None]


class Visits:
    """All visits of one process. ``make_operator`` gives each its way to ask for passwords."""

    def __init__(
        self, plugins: PluginSearch, send: Send, make_operator: Callable[[], Operator]
    ) -> None:
        self._plugins = plugins
        self._send = send
        self._make_operator = make_operator
        self._identity = pop_identity_variable()
        self._sources: Sources | None = None
        self._tasks: dict[int, asyncio.Task[None]] = {}
        # Visible machines have slots of their own, so that they never queue behind a large fleet.
        self._slots = defaultdict[bool, SlotPool](lambda: SlotPool(_CONCURRENCY, _PATIENCE_S))
        at_once = connections_that_fit(_MAX_CONNECTIONS, files_each=_FILES_PER_VISIT)
        self._connections = asyncio.Semaphore(at_once)
        self._camera: Camera | None = None

    async def begin(self, orders: Orders) -> None:
        try:
            self._sources = Sources(orders, self._plugins, self._identity, self._sources)
            if orders.asked:  # now, since an edit may come before a machine's turn does
                await self._sources.health.record_asked()
        except (ConfigError, PreflightError, OSError) as exc:
            for number in orders.orders:
                self._send(Done(number, str(exc)))
            return
        renew_match_results()
        remove_abandoned_records(self._sources.project.folder)
        for number, order in orders.orders.items():
            task = asyncio.create_task(self._carry_out(number, order, self._sources))
            task.add_done_callback(lambda _task, number=number: self._tasks.pop(number))
            self._tasks[number] = task

    def cancel(self, number: int) -> None:
        if (task := self._tasks.get(number)) and not task.cancelling():
            task.cancel()

    async def close(self) -> None:
        for number in self._tasks:
            self.cancel(number)
        await asyncio.gather(*self._tasks.values(), return_exceptions=True)

    async def _carry_out(self, number: int, order: Order, sources: Sources) -> None:
        error, visit = "", None
        try:
            async with self._slots[order.is_visible].slot(strict=True), self._connections:
                host = sources.credentials.host(order)
                with asking_for_sudo(self._make_operator()) as asker:
                    if order.kind == "picture":
                        await self._capture(order, host, sources)
                    else:
                        camera = self._camera_for(sources) if order.with_picture else None
                        visit = _Visit(order, host, sources, asker, self._send)
                        await visit.run(camera)
        except (ConfigError, PreflightError, OSError) as exc:
            error = str(exc)
        except Exception as exc:  # the console waits for an answer, and the others must go on
            error = f"internal error: {type(exc).__name__}: {exc}"
        skipped = visit.skipped if visit else ""
        question = sources.credentials.open_question
        self._send(Done(number, debug_log.mask(error), question, skipped))

    async def _capture(self, order: Order, host: Host, sources: Sources) -> None:
        last_seen = LastSeenRecorder(sources.project.folder)
        try:
            await self._camera_for(sources).take(
                sources.project, host, last_seen, _PICTURE_WITHIN_S, may_wake=order.may_wake
            )
        finally:
            last_seen.save()

    def _camera_for(self, sources: Sources) -> Camera:
        from preflight.screenshots.collect import Camera  # a bundle lacks Pillow

        gallery = Gallery.of_project(sources.project.folder, is_automatic=True)
        gallery.create()
        if self._camera is None or self._camera.gallery.folder != gallery.folder:
            self._camera = Camera(gallery, retry_blocked=False)
        return self._camera


class _Visit:
    """Logs in, lists the apps, and lends the connection to each playbook's health checks."""

    def __init__(
        self, order: Order, host: Host, sources: Sources, asker: SudoAsker, send: Send
    ) -> None:
        self.skipped: Skipped = ""
        self._order = order
        self._host = host
        self._sources = sources
        self._asker = asker
        self._send = send
        self._last_seen = LastSeenRecorder(sources.project.folder)

    async def run(self, camera: Camera | None) -> None:
        if self._gives_way() and not self._order.is_asked:
            return
        target = None
        async with AsyncExitStack() as stack:
            stack.callback(self._last_seen.save)
            try:
                async with asyncio.timeout(WITHIN_S) as limit:
                    login = connect(self._host, self._last_seen, limit)
                    target = await stack.enter_async_context(login)
                    if self._order.kind == "login":
                        return
                    await self._read(target)
            except (PreflightError, TimeoutError) as exc:
                self._store_apps(failed_listing(exc, self._host))
                if target is None:
                    return
            self._asker.deadlines.clear()  # the limit has ended, and each check has its own
            self._last_seen.save()  # now, or it would overwrite what the checks find
            if camera and not self._asker.has_outdated_password(self._host.name):
                project = self._sources.project
                await camera.take_if_quick(project, self._host, target, _SHARED_PICTURE_WITHIN_S)
            failure = await self._check_health(target)
            await self._read_own_facts(target)  # last, since a slow one must not delay a verdict
            if failure:
                raise failure

    def _gives_way(self) -> bool:
        """Return whether an apply has worked on the machine since the order came."""
        self._sources.applies.update()
        if self._host.name in self._sources.applies.busy:
            self.skipped = "busy"
        return self.skipped == "busy"

    async def _read(self, target: Target) -> None:
        project, name = self._sources.project, self._host.name
        checkout = await asyncio.shield(self._sources.checkout)
        with suppress(TargetError):  # without the notes of colleagues, what is known stays
            await read_shared(target)
            newer = newer_commit(target.account, project.project, checkout)
            self._last_seen.record_newer_commit(name, newer)
            if target.account.has_colleagues:
                self._last_seen.record_last_change(name, last_change(target.account))
        if self._order.is_asked or any(not fact.startswith(_OWN) for fact in self._order.facts):
            with suppress(PreflightError):  # the facts keep their age
                facts = await collect_facts(target, {}, lambda _name, _message: None)
                self._last_seen.record_facts(name, facts)
        answer, log = await list_apps(target), None
        if app := answer.main_app:
            log = mask_credentials("\n".join(await last_lines(target, app.log)), self._host)
        self._store_apps(answer, log)

    async def _read_own_facts(self, target: Target) -> None:
        """Run the commands of the shown custom facts. Like a health check, an edited one waits."""
        sources, machine = self._sources, self._host.name
        defined, asked = sources.project.facts, sources.asked_facts.get(machine, {})
        shown = [name for name in defined if _OWN + name in self._order.facts]
        commands = {name: defined[name] for name in shown if defined[name] == asked.get(name)}
        if len(commands) < len(shown):
            self.skipped = self.skipped or "edited"
        if not commands or self._gives_way():
            return
        secrets = sources.credentials.secrets_to_mask
        with suppress(PreflightError):  # the facts keep their age
            facts = await collect_facts(target, commands, lambda _name, _message: None)
            stored = storable_facts(facts["own"], self._host, secrets)
            self._last_seen.record_some_own_facts(machine, stored)

    def _store_apps(self, answer: AppList, log: str | None = None) -> None:
        save_apps(self._sources.project.folder, {self._host.name: answer})
        self._send(AppsListed(self._host.name, log))

    async def _check_health(self, target: Target) -> ConfigError | PreflightError | None:
        """Return what has kept a playbook's checks from running, if anything."""
        sources, name, failure = self._sources, self._host.name, None
        if sources.health.has_lost_checks(name):
            self.skipped = "edited"
        for playbook in await sources.health.playbooks_of(name):
            # A check would send the password that sudo has just refused.
            is_refused = self._asker.has_outdated_password(name) and not self._order.is_asked
            if is_refused or self._gives_way():
                break
            try:
                if reason := await sources.health.reason_to_wait(playbook, name):
                    self.skipped = self.skipped or reason
                    continue
                engine = sources.health.health_run(playbook, name)
                engine.borrow(self._host, target, self._asker, may_wake_screen=self._order.may_wake)
                await run_unnoticed(engine, name, sources.applies)
            except (ConfigError, PreflightError) as exc:  # the other playbooks still count
                failure = exc
        return failure
