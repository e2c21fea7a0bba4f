"""Installs, upgrades and removes packages with apt or dnf.

```yaml
- name: Player and tools
  system_package: {packages: [mpv, git]}
- name: No screen saver
  system_package:
    packages: [{name: xscreensaver, ensure: absent}]
    purge: true
    autoremove: true
```

Give a task only one of `packages`, `src`, `remote_src` and `upgrade`. `autoremove` works with any
of them, or alone.

A name means what it means to the package manager. For example, `libfoo` is the package for the
machine's own architecture, even if `libfoo:i386` is installed.

If a listed package was installed as a dependency, an apply marks it as manually installed, so that
no later `autoremove` takes it. The mark is not a change: it triggers no handler, and needs no
review.

## Install recommended packages too

Unlike a plain `apt install`, the task does not install packages that are merely recommended. With
apt, the task's result lists the packages that were left out. Add those that you need to the task,
or get them all with `{packages: [lightdm], recommends: true}`.

## Upgrade packages that are kept back

<!-- help: kept back -->

`upgrade: true` keeps a package back if its new version conflicts with an installed package, and
the run lists what was kept back. `upgrade: full` also installs these upgrades, and removes the
packages that are in their way. Both keep back a package that is on hold, that needs a version which
is not available, or that Ubuntu has released to only some machines so far.

## Which packages a task refuses to remove

An installation, an upgrade or a removal can take other packages with it. The task fails before it
changes anything if it would lose a package that the playbook installs, or a manually installed
package that no new package replaces. To let such a package go, list it with `ensure: absent`.

For example, apt may remove `systemd-timesyncd` to install `chrony`, unless another task installs
`systemd-timesyncd`. dnf only replaces a package that the new one declares obsolete, so list any
other conflicting package as absent.

## Pin a package to a version

If a task gives a package a `version`, or installs it with `src` or `remote_src`, an `upgrade` in
the same playbook leaves that package alone.
Automatic updates and other playbooks can still upgrade the package. To prevent that, *hold* the
package: `{name: player, version: "2.4", hold: true}`.

To move a held package to another version, just change `version`. The task installs that version,
and the package stays on hold, even if the task fails or is cancelled. If a power cut interrupts
dpkg, the next `system_package` task restores the hold.

## Review which packages will change

The diff lists everything that the package manager would install, upgrade or remove, including
dependencies. The task never removes a package that its diff did not list.

In a [review](../../guides/review.md), you approve the packages that you named, and every removal.
You do not approve their dependencies, so the apply may install or upgrade dependencies that the
review did not list.

## When the task runs apt-get update

Before installing, the task runs `apt-get update` if a package source has changed or a package
cannot be found. `latest` and `upgrade` need a current index, so with these the task always updates
the package index, and fails if the update fails.

## Recover from an interrupted package installation

If a cancelled run or a power cut has interrupted dpkg, the next `system_package` task first
completes what dpkg was doing, even if that was a removal. An interrupted dnf transaction is not
repaired.
"""

from __future__ import annotations

import math
import re
import shlex
from typing import Annotated, Literal

import msgspec
from msgspec import Meta
from msgspec.structs import replace

from preflight.errors import ModuleError
from preflight.events import NO_FACTS, Change, MessageFacts
from preflight.events.masking import truncate
from preflight.interfaces.declarations import SourceParams
from preflight.interfaces.effects import Effects, on_path
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource
from preflight.interfaces.target import ExecResult
from preflight.module_support.base import Applied, Diff, PosixModule, changed
from preflight.module_support.builtin import Builtin
from preflight.module_support.effects import claims_on_each, configured_by
from preflight.module_support.params import (
    ControllerPath,
    Path_,
    Scalar,
    as_text,
    bind,
    invalid,
    source_file,
)
from preflight.module_support.script_output import NO_TOOL, error_summary, expect, fields
from preflight.modules.packages.files import header_of, identify
from preflight.modules.packages.guard import Removals, judge_removals
from preflight.modules.packages.playbook import pinned_packages, record_task, spared_packages
from preflight.modules.packages.scripts import (
    ERROR_PREFIXES,
    Transaction,
    change_script,
    has_version,
    mark_script,
    plan_script,
    query_script,
    upgrades_script,
)
from preflight.parsing.nested import as_dict, as_list
from preflight.project.settings import Duration, parse_duration
from preflight.transfers.content import content_at, put_content
from preflight.warnings import NamedWarning, Warn

# How a task runs:
# 1. inspect queries the package database for the task's packages.
# 2. _transaction turns the differences into a request for apt or dnf. _with_plan asks the package
#    manager for its *plan*: all that it would do for that request, including dependencies.
# 3. diff lists the requested changes and every planned removal, which a review has to approve. The
#    other planned changes are only "implied". packages/guard.py judges the removals.
# 4. change runs the transaction, and allows it to remove only what the diff has listed.
# The shell scripts are in packages/. A Change whose "after" is None is a removal.

# apt reads a trailing hyphen as "remove"; leading punctuation would be an option or a group.
_Name = Annotated[
    str,
    Meta(
        pattern=r"^[A-Za-z0-9]([A-Za-z0-9+._:-]*[A-Za-z0-9+])?$",
        description="a package name",
    ),
]
_HOLD = "hold"
_REPAIR = Change.of("dpkg", "database", before="interrupted", after="repaired")
_REPAIRED = "repaired an interrupted package operation"
_PACKAGE_LINE = re.compile(r"^package=.(..)\|(.*)\|(.*)$", re.MULTILINE)
_SUFFIXES = {"apt": "deb", "dnf": "rpm"}
_UPLOADS = "/var/cache/preflight-packages"
_VERSION_PUNCTUATION = frozenset(".+-:~^_")


class Package(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: _Name
    """The package, not a pattern. The name of a virtual package refers to the package that provides
    it."""
    version: Scalar | None = None
    """The exact version, which may be a downgrade."""
    ensure: Literal["present", "latest", "absent"] = "present"
    """`latest` also upgrades the package. A removed package counts as `absent` even if its
    configuration files remain."""
    hold: bool | None = None
    """apt only: sets or removes a hold, as `apt-mark` does."""


class SystemPackageParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    packages: list[_Name | Package] = []
    """The packages. Each is a name, or a map of the fields below. The list may be empty."""
    src: ControllerPath | None = None
    """A .deb or .rpm file on the controller. It is installed with its dependencies, unless that
    exact version is already installed. """
    remote_src: Path_ | None = None
    """Like `src`, but for a file on the target."""
    upgrade: bool | Literal["full"] = False
    """Upgrades all packages, except held ones. `true` adds new dependencies, and `full` also
    removes conflicting packages."""
    recommends: bool = False
    """Also installs what the new packages recommend. It adds nothing for a package that is already
    installed."""
    purge: bool = False
    """Also deletes the configuration of every package that is removed."""
    autoremove: bool = False
    """Also removes dependencies that nothing needs any more."""
    lock_timeout: Duration = "5m"
    """How long to wait for another package manager's lock."""

    @property
    def entries(self) -> list[Package]:
        """The packages, with each bare name expanded."""
        return [Package(name=entry) if isinstance(entry, str) else entry for entry in self.packages]


class PackageState(msgspec.Struct, frozen=True, kw_only=True):
    """The state of the package database and of the task's packages."""

    manager: str
    versions: dict[str, list[str]]  # of fully installed packages
    partial: set[str]  # the task's packages that are partly installed or partly removed
    configured: set[str]  # the task's packages that have configuration files for purge to delete
    interrupted: bool  # dpkg was killed, and apt refuses to run
    broken: bool  # some package on the system is partly installed
    held: set[str] = set()  # the task's packages that apt refuses to change
    architecture: str = ""  # apt's native one, which its plans leave out of names
    real_names: dict[str, str] = {}  # what a plan calls each of the task's packages in the database
    automatic: list[str] = []  # the real names of the wanted packages that came as dependencies
    marking: str = ""  # what was done about those, for the message
    kept_back: list[str] = []  # what ``upgrade`` leaves at an old version
    upgrades: dict[str, Change] = {}  # only queried for ``latest`` and ``upgrade``
    plan: list[Change] = []  # all that the package manager would do; only if something is due
    refreshed: bool = False  # the plan used a newer index than the system has
    providers: dict[str, str] = {}  # the real package for each of the task's virtual ones
    recommended: list[str] = []  # what the plan leaves out
    pinned: list[str] = []  # by any task; only looked up for ``latest`` and ``upgrade``
    spared: dict[str, str] = {}  # the versions of other tasks' packages that autoremove would take
    removals: Removals = Removals()  # what the package manager knows about those in the plan


class SystemPackageModule(PosixModule[SystemPackageParams, PackageState]):
    """Manages packages, repairing an interrupted dpkg first."""

    def bind(self, args: Args) -> SystemPackageParams:
        return bind_packages(args)

    async def load(self, args: Args, ctx: TaskContext) -> SystemPackageParams:
        """Return the params, with the name and version of a package file as ``packages``."""
        params = self.bind(args)
        if file := params.src or params.remote_src:
            header = await header_of(file, ctx) if params.src else b""
            name, version = await identify(file, header, ctx)
            return replace(params, packages=[Package(name=name, version=version)])
        return params

    async def inspect(self, params: SystemPackageParams, ctx: TaskContext) -> PackageState:
        """Query and plan, and do so again with real names if a package turns out to be virtual."""
        listed = {package.name: package.ensure != "absent" for package in params.entries}
        state = await _plan_for_playbook(params, await super().inspect(params, ctx), ctx)
        if providers := state.providers:
            params = _resolved(params, state)
            state = await _plan_for_playbook(params, await super().inspect(params, ctx), ctx)
        state = replace(state, providers=providers)
        record_task(listed, state.plan, ctx)
        # The mark is no part of the diff, which handlers and reviews follow, so it cannot wait for
        # a change. A rollout's first check is all that an unchanged target gets.
        is_apply = ctx.run.is_first_check or not ctx.dry_run
        if state.automatic and is_apply and not self.diff(params, state).changes:
            return await _mark_as_manual(state, ctx)
        return state

    def title(self, params: SystemPackageParams) -> str:
        return ", ".join(package.name for package in params.entries) or "the system"

    def resources(self, _params: SystemPackageParams, _state: PackageState) -> list[Resource]:
        """Lock the whole package database."""
        return [("packages",)]

    def inspect_script(self, params: SystemPackageParams, _ctx: TaskContext) -> str:
        """Return the script that queries the local database, without downloading anything."""
        return query_script([package.name for package in params.entries])

    def parse(self, params: SystemPackageParams, result: ExecResult) -> PackageState:
        if result.exit_code == NO_TOOL:
            expect(result, "system_package needs apt or dnf")
        expect(result, "cannot read the package database", prefer=("dpkg-query: error", "error: "))
        versions: dict[str, list[str]] = {}
        partial: set[str] = set()
        configured: set[str] = set()
        values = fields(result.text)
        # The status is the last two of dpkg's three letters: the package's state and an error flag.
        for status, version, name in _PACKAGE_LINE.findall(result.text):
            if status != "n " and values.get("manager") == "apt":
                configured.add(name)
            if status == "i ":
                versions.setdefault(name, []).append(version)
            elif status not in ("n ", "c "):  # not installed, or only its configuration remains
                partial.add(name)
        real_names = dict(re.findall(r"(?m)^means=(.*)\|(.*)$", result.text))
        wanted = {each.name for each in params.entries if each.ensure != "absent"}
        automatic = {real_names.get(name) for name in wanted & versions.keys()}
        held = set(re.findall(r"(?m)^package=h..\|.*\|(.*)$", result.text))
        dropped_holds = _values("held", result)
        held.update(name for name, real in real_names.items() if real in dropped_holds)
        return PackageState(
            manager=values.get("manager", ""),
            versions=versions,
            partial=partial,
            configured=configured,
            interrupted="interrupted" in values,
            broken="broken" in values,
            held=held,
            architecture=values.get("architecture", ""),
            real_names=real_names,
            automatic=[name for name in _values("automatic", result) if name in automatic],
        )

    def diff(self, params: SystemPackageParams, state: PackageState) -> Diff:
        params = _resolved(params, state)
        changes = [*_requested(params, state), *_hold_changes(params, state)]
        side_effects = _side_effects(state.plan, changes)
        removals = [change for change in side_effects if change.after is None]
        implied = [change for change in side_effects if change.after is not None]
        for removal in removals:
            changes.append(removal)
            if params.purge and state.manager == "apt":
                changes.append(_purge(removal.path))

        # Any change repairs dpkg first. The repair counts as a change only if there is no other.
        repairs_anyway = state.interrupted or (params.upgrade and state.broken)
        if repairs_anyway and not changes:
            changes = [_REPAIR]
        elif state.interrupted or state.broken:
            implied.append(_REPAIR)
        if not changes and state.kept_back:
            return Diff(message=f"nothing to upgrade; kept back: {', '.join(state.kept_back)}")
        if not changes and params.upgrade:
            return Diff(message="all packages are up to date")
        if not changes and params.autoremove and not params.packages:
            return Diff(message="no package is unused")
        if not changes:
            count = len(params.packages)
            noun = "package" if count == 1 else "packages"
            message = f"{count} {noun} in the desired state"
            if state.automatic:
                message += f"; an apply marks {', '.join(state.automatic)} as manually installed"
            return Diff(message=f"{message}; {state.marking}" if state.marking else message)
        names = ", ".join(change.path for change in changes)
        message, facts = _with_left_out(f"would change {names}", state)
        return Diff(
            changes=changes,
            implied=implied,
            collateral=[change.path for change in removals],
            message=message,
            message_facts=facts,
            reusable=state.refreshed,  # saves a download; the change checks its removals again
        )

    def warnings(
        self, params: SystemPackageParams, state: PackageState, _diff: Diff, ctx: TaskContext
    ) -> list[NamedWarning]:
        params = _resolved(params, state)
        requested = _requested(params, state)
        transaction = _transaction(params, state)
        warnings = [
            Warn.PACKAGE_HELD.saying(
                f"{change.path} is held, so apt will refuse this: give the package hold: false"
            )
            for change in requested
            if change.path in state.held and change.path not in transaction.release
            if state.real_names.get(change.path) not in transaction.still_held
        ]
        warnings += [
            Warn.CONFLICTING_TASKS.saying(
                f"{package.name} is latest here, but another task gives it a version: keep one"
            )
            for package in params.entries
            if package.ensure == "latest" and package.name in state.pinned
        ]
        if state.kept_back:
            text = f"the upgrade keeps back {', '.join(state.kept_back)}"
            ctx.mention(Warn.PACKAGES_KEPT_BACK.saying(f"{text}: see 'preflight help kept back'"))
        return warnings + _guard(params, state, ctx)

    def unmet(self, params: SystemPackageParams, state: PackageState) -> list[Change]:
        """Return the remaining differences. Only the task's own packages are verified."""
        return self.diff(params, replace(state, plan=[])).changes

    async def change(
        self, params: SystemPackageParams, state: PackageState, diff: Diff, ctx: TaskContext
    ) -> Applied[PackageState]:
        """Commit the transaction. The package index is refreshed only if that is necessary."""
        params = _resolved(params, state)
        # The plan may be newer than the one that the check has judged.
        for warning in _guard(params, state, ctx):
            if not warning.is_advisory and ctx.run.warning_gate.policy.is_error(warning.name):
                ctx.warn(warning)
                ctx.raise_if_refused()
        transaction, repair = _transaction(params, state), state.interrupted or state.broken
        upgrade = [name for name in transaction.upgrade if name in state.upgrades]
        transaction = replace(transaction, upgrade=upgrade)
        if params.src and transaction.install:
            file = f"{_UPLOADS}/{params.entries[0].name}.{_SUFFIXES[state.manager]}"
            transaction = replace(transaction, file=file)
            await _upload(params.src, file, ctx)
        removals = [change.path for change in state.plan if change.after is None]
        # apt leaves out the native architecture, so NAME:ARCH may be removed under its plain name.
        unqualified = [name.partition(":")[0] for name in transaction.remove]
        script = change_script(
            transaction,
            removable=[*removals, *transaction.remove, *unqualified],
            repair=repair,
            refresh=state.refreshed,
        )
        # Remove the uploaded file even if the installation fails.
        if params.src and transaction.file:
            script = f"(\n{script}\n)\ncode=$?\nrm -f {shlex.quote(transaction.file)}\nexit $code"
        new_state = await self.run_change(
            script, params, ctx, error=f"{state.manager} failed", prefer=ERROR_PREFIXES, stream=True
        )
        if new_state is not None:
            new_state = replace(new_state, providers=state.providers, pinned=state.pinned)
        if new_state is not None and new_state.automatic:
            new_state = await _mark_as_manual(new_state, ctx)
        if new_state is not None and transaction.newest:
            new_state = await _with_upgrades(params, new_state, ctx)
        summary: list[str] = []
        if repair:
            summary.append(_REPAIRED)
            ctx.warn(Warn.PACKAGE_OPERATION_REPAIRED.saying(_REPAIRED))
        if params.upgrade and state.upgrades:
            summary.append(f"upgraded {', '.join(state.upgrades)}")
        if names := sorted([*transaction.install, *transaction.remove, *upgrade]):
            summary.append(f"changed {', '.join(names)}")
        if others := [name for name in removals if name not in (*names, *unqualified)]:
            summary.append(f"removed {', '.join(others)}")
        summary += [f"{change.path}: {change.after}" for change in _hold_changes(params, state)]
        if new_state is not None and new_state.marking:
            summary.append(new_state.marking)
        message, facts = _with_left_out("; ".join(summary), state)
        return Applied(state=new_state, message=message, message_facts=facts)


def _resolved(params: SystemPackageParams, state: PackageState) -> SystemPackageParams:
    """Replace each virtual package with its provider, unless that is listed too."""
    packages = {p.name: p for p in params.entries if p.name not in state.providers}
    for package in params.entries:
        if provider := state.providers.get(package.name):
            packages.setdefault(provider, replace(package, name=provider))
    return replace(params, packages=list(packages.values()))


def _with_left_out(message: str, state: PackageState) -> tuple[str, MessageFacts]:
    """Add the recommended packages that are not installed to a message, and to its facts."""
    if not state.recommended:
        return message, NO_FACTS
    names = truncate(", ".join(state.recommended), 120)
    return f"{message}; recommended, but left out: {names}", MessageFacts(left_out=names)


def _guard(
    params: SystemPackageParams, state: PackageState, ctx: TaskContext
) -> list[NamedWarning]:
    """Return the warnings about the packages that the plan removes although the task keeps them."""
    own = {
        state.real_names.get(package.name, package.name): package.ensure != "absent"
        for package in params.entries
    }
    expects_removals = bool(params.autoremove or params.upgrade)
    return judge_removals(
        state.plan, state.removals, own, state.architecture, ctx, are_expected=expects_removals
    )


async def _mark_as_manual(state: PackageState, ctx: TaskContext) -> PackageState:
    """Mark the automatic packages. A failure, as on a read-only disk, is left to the next apply."""
    result = await ctx.exec(mark_script(state.manager, state.automatic))
    marks = f"{', '.join(state.automatic)} as manually installed"
    marking = f"marked {marks}"
    if result.exit_code:
        marking = f"cannot mark {marks}: {error_summary(result, prefer=ERROR_PREFIXES)}"
    return replace(state, automatic=[], marking=marking)


def _hold_changes(params: SystemPackageParams, state: PackageState) -> list[Change]:
    changes: list[Change] = []
    for package in params.entries:
        if package.hold and state.manager != "apt":
            raise invalid(f"hold needs apt: run dnf versionlock add {package.name} with 'shell'")
        if package.hold is not None:
            before = "held" if package.name in state.held else "not held"
            after = "held" if package.hold else "not held"
            changes += changed(package.name, before, after, attribute=_HOLD)
    return changes


def _requested(params: SystemPackageParams, state: PackageState) -> list[Change]:
    """Return the changes that the task itself asks for."""
    if params.upgrade:
        return list(state.upgrades.values())
    return [change for package in params.entries for change in _compare(package, params, state)]


def _transaction(params: SystemPackageParams, state: PackageState) -> Transaction:
    """Return the request for the packages that differ, or may have a newer version."""
    install: dict[str, str] = {}
    remove: list[str] = []
    upgrade: list[str] = []
    keep: dict[str, str] = {}  # the versions of the packages that autoremove must leave
    still_held: list[str] = []  # held packages that may change
    release: list[str] = []
    hold: list[str] = []

    without_upgrades = replace(state, upgrades={})  # a newer version goes in upgrade, not install
    # Each package gets two separate decisions: what happens to it, and what happens to its hold.
    # For example, a held package with a new version is in `install` and in `still_held`.
    for package in params.entries:
        name = package.name
        differs = bool(_compare(package, params, without_upgrades))
        if package.ensure == "absent":
            if differs:
                remove.append(name)
        elif differs:
            install[name] = _version(package)
        else:
            if package.ensure == "latest":
                upgrade.append(name)
            if params.autoremove:
                keep[name] = state.versions[name][0]

        if name not in state.held:
            if package.hold:
                hold.append(name)
        elif package.hold is False:
            release.append(name)
        elif differs and (package.hold or _version(package)):
            still_held.append(state.real_names.get(name, name))

    file = ""
    if params.remote_src and (install or remove):
        file = params.remote_src
    return Transaction(
        manager=state.manager,
        install=install,
        remove=remove,
        upgrade=upgrade,
        keep=keep | state.spared,
        frozen=state.pinned if params.upgrade else [],
        release=release,
        hold=hold,
        still_held=still_held,
        newest=bool(params.upgrade) or any(each.ensure == "latest" for each in params.entries),
        upgrade_all=bool(params.upgrade),
        full=params.upgrade == "full",
        recommends=params.recommends,
        purge=params.purge,
        autoremove=params.autoremove,
        file=file,
        lock_s=math.ceil(parse_duration(params.lock_timeout)),
    )


async def _plan_for_playbook(
    params: SystemPackageParams, state: PackageState, ctx: TaskContext
) -> PackageState:
    """Plan so that ``upgrade`` and ``autoremove`` do not undo the playbook's other tasks.

    An upgrade leaves out the packages to which any task gives a version. If ``autoremove`` would
    remove a package that another task installs, plan again with that package spared. The first plan
    stays if the package manager has no plan that spares it.
    """
    transaction = _transaction(params, state)
    if transaction.newest:
        state = replace(state, pinned=await pinned_packages(ctx))
    planned = await _with_plan(params, state, ctx)
    removed = {each.path: each.before for each in planned.plan if each.before and not each.after}
    if not (params.autoremove and removed):
        return planned
    wanted = spared_packages(state.architecture, ctx).difference(transaction.remove)
    if not (spared := {name: old for name, old in removed.items() if name in wanted}):
        return planned
    sparing = await _with_plan(params, replace(state, spared=spared), ctx)
    is_impossible = not sparing.plan and (transaction.install or transaction.remove)
    return planned if is_impossible else sparing


async def _with_plan(
    params: SystemPackageParams, state: PackageState, ctx: TaskContext
) -> PackageState:
    """Ask the package manager for newer versions, and for all that it would do."""
    transaction = _transaction(params, state)
    if transaction.is_empty:
        return state
    if params.src and transaction.install:
        script = plan_script(transaction, header=f"package.{_SUFFIXES[state.manager]}")
        result = await ctx.exec(script, stdin=await header_of(params.src, ctx))
    else:
        result = await ctx.exec(plan_script(transaction))
    if result.exit_code and params.upgrade and (state.interrupted or state.broken):
        return state  # apt may be unable to plan before the repair
    problem = "cannot check for upgrades" if transaction.newest else "cannot plan the change"
    expect(result, problem, prefer=ERROR_PREFIXES)
    values = fields(result.text)
    for source in _values("unread_source", result):
        ctx.warn(
            Warn.PACKAGE_SOURCE_UNREADABLE.saying(
                f"the source {source} is ignored, as apt cannot read it: see apt-get update"
            )
        )
    if "unplanned" in values and ctx.dry_run:
        cause = error_summary(result, prefer=ERROR_PREFIXES)
        ctx.warn(
            Warn.INCOMPLETE_DIFF.saying(
                f"the diff may be incomplete, because {state.manager} cannot plan it yet: {cause}"
            )
        )
    return replace(
        state,
        upgrades={change.path: change for change in _listed("upgrade", result)},
        plan=_listed("plan", result),
        refreshed="refreshed" in values,
        providers={
            name: provider
            for name, provider in re.findall(r"(?m)^provider=(.*)\|(.+)$", result.text)
            if transaction.install.get(name) == ""
        },
        recommended=_values("recommended", result),
        kept_back=_values("kept_back", result),
        removals=Removals(
            manual=frozenset(_values("manual", result)),
            replaced=frozenset(_values("replaced", result)),
            renamed=frozenset(_values("renamed", result)),
        ),
    )


async def _with_upgrades(
    params: SystemPackageParams, state: PackageState, ctx: TaskContext
) -> PackageState:
    """Look for the upgrades that a change has left, in the index that it used."""
    result = await ctx.exec(upgrades_script(_transaction(params, state)))
    expect(result, "cannot check for upgrades", prefer=ERROR_PREFIXES)
    return replace(state, upgrades={change.path: change for change in _listed("upgrade", result)})


def _values(key: str, result: ExecResult) -> list[str]:
    """Return the values of the lines ``KEY=value`` in the output of a script."""
    return re.findall(rf"(?m)^{key}=(.*)", result.text)


def _listed(key: str, result: ExecResult) -> list[Change]:
    """Parse the lines ``KEY=name|old version|new version`` in the output of a script."""
    if result.truncated:
        raise ModuleError("the list of changes is too long: split the task")
    rows = sorted(set(re.findall(rf"(?m)^{key}=(.*)\|(.*)\|(.*)$", result.text)))
    return [Change(path=name, before=old or None, after=new or None) for name, old, new in rows]


def _side_effects(plan: list[Change], requested: list[Change]) -> list[Change]:
    """Return the planned changes that ``requested`` does not list."""
    planned = {change.path for change in plan}
    names = (each.subject for each in requested if each.attribute != _HOLD)
    # apt leaves out the native architecture.
    known = {name if name in planned else name.partition(":")[0] for name in names}
    # An upgrade of the kernel can remove an old one of the same name.
    replaced = {change.path for change in requested if change.after is not None}
    return [
        change
        for change in plan
        if change.path not in known or (change.after is None and change.path in replaced)
    ]


async def _upload(src: str, dest: str, ctx: TaskContext) -> None:
    with source_file("src", src, ctx) as path:
        content = await content_at(path)
    expect(await ctx.exec(f"mkdir -p -m 700 {_UPLOADS}", short=True), f"cannot upload {src}")
    await put_content(dest, content, 0o600, ctx)


def bind_packages(args: Args) -> SystemPackageParams:
    """Validate the params, rejecting duplicate names and malformed versions."""
    params = bind(args, SystemPackageParams)
    modes = sum(map(bool, (params.packages, params.src, params.remote_src, params.upgrade)))
    if not modes and not args.keys() & {"packages", "upgrade", "autoremove"}:
        raise invalid("'packages' is missing: set it, or src, remote_src, upgrade or autoremove")
    if modes > 1:
        raise invalid("set exactly one of packages, src, remote_src and upgrade")
    if params.remote_src and not params.remote_src.endswith((".deb", ".rpm")):
        raise invalid(
            "remote_src must end in .deb or .rpm, or it would be treated as a package name"
        )
    names = [package.name for package in params.entries]
    for package in params.entries:
        version = _version(package)
        if names.count(package.name) > 1:
            raise invalid(f"packages: {package.name} is listed twice")
        if version and package.ensure != "present":
            conflict = f"{package.name} has ensure: {package.ensure}"
            raise invalid(f"packages: {conflict}, so remove its version")
        if package.hold and package.ensure != "present":
            raise invalid(f"packages: {package.name} cannot be both held and {package.ensure}")
        # A hyphen at the end would tell apt to remove the package.
        if version.endswith("-") or not all(
            char.isascii() and (char.isalnum() or char in _VERSION_PUNCTUATION) for char in version
        ):
            raise invalid(f"packages: {version!r} is not a valid version")
    return params


def _version(package: Package) -> str:
    return "" if package.version is None else as_text(package.version)


def _compare(package: Package, params: SystemPackageParams, state: PackageState) -> list[Change]:
    """Return the changes that one package needs, without its hold and its dependencies."""
    name, desired = package.name, _version(package)
    installed = state.versions.get(name, [])
    before = ", ".join(installed) or None
    if package.ensure == "absent":
        partly = "partly installed" if name in state.partial else None
        changes = changed(name, before or partly, None)
        return [*changes, _purge(name)] if params.purge and name in state.configured else changes
    if any(not desired or has_version(state.manager, version, desired) for version in installed):
        return [state.upgrades[name]] if name in state.upgrades else []
    return [Change(path=name, before=before, after=desired or "installed")]


def _purge(name: str) -> Change:
    return Change.of(name, "configuration", before="its files", after=None)


def _effects(args: Args) -> Effects:
    touches = configured_by("/etc/apt", "/etc/dnf", "/etc/yum.repos.d")
    touches += on_path("reads", args.get("remote_src"))
    entries = [
        {**as_dict(entry), "ensure": "present"}
        if as_dict(entry).get("ensure") == "latest"
        else entry
        for entry in as_list(args.get("packages"))
    ]
    claims = claims_on_each({"packages": entries}, "packages", "package", "name", "version hold")
    return Effects(touches, reach="installation", claims=claims)


_FOR_A_LIST = ", with 'for_each' and the name '{{ item }}' if a variable lists them"

BUILTIN = Builtin(
    SystemPackageParams,
    SystemPackageModule(),
    Requirements(root=True),
    bind_packages,
    sources=SourceParams(("src",)),
    category="software",
    effects=_effects,
    ansible={
        "apt dnf yum package": "{packages: [mpv, git]}",
        "dpkg_selections": "{packages: [{name: mpv, hold: true}]}",
    },
    param_hints={
        "name pkg package": "write 'packages: [mpv]'",
        "state": "give each entry of 'packages' that value as its 'ensure'",
        "state=present state=installed": "remove it: the packages are installed by default",
        "state=build-dep": "run apt-get build-dep with 'shell'",
        "state=fixed": "run apt-get install --fix-broken with 'shell'",
        "allow_downgrade allow-downgrade allow_downgrades allow-downgrades": "remove it: a package "
        "with a 'version' gets that version, even if it is older",
        "state=latest": f"write 'packages: [{{name: mpv, ensure: latest}}]'{_FOR_A_LIST}; "
        "for the name '*', write `upgrade: true` instead",
        "state=absent state=removed": "write 'packages: [{name: mpv, ensure: absent}]'"
        + _FOR_A_LIST,
        "upgrade=safe": "write `upgrade: true`",
        "upgrade=dist": "write `upgrade: full`",
        "deb": "write 'remote_src' for a file on the target, or 'src' for one on the controller; "
        "for a URL, use 'download' first",
        "install_recommends install-recommends install_weak_deps": "write `recommends: true`",
        "install_recommends=false install-recommends=false install_weak_deps=false": "remove it: "
        "recommended packages are left out by default",
        "update_cache update-cache cache_valid_time": "leave it out, or delete the task if it does "
        "nothing else: the index is updated when that is necessary",
    },
)
