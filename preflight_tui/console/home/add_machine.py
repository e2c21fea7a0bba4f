"""The dialogs that add a machine: its login, its host key, a diagnosis, and the new entry.

``_Dialogs.run`` takes these steps, and the operator can go back to the form from each:

1. Ask for the address and the login.
2. For SSH, have each unknown host key confirmed.
3. Run ``doctor`` on the machine, and show its results.
4. After a password login over SSH, offer to install the operator's key (``doctor/login_key.py``).
5. Write the inventory entry and any secret (``preflight/new_machine.py``).
"""

from __future__ import annotations

import asyncio
import importlib
from collections.abc import Coroutine, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, TypeVar

from msgspec import structs

from preflight import new_machine
from preflight.doctor.diagnosis import diagnose
from preflight.doctor.report import Report, StepResult
from preflight.errors import ConfigError, PreflightError, Reason, TargetUnreachable
from preflight.interfaces.sudo import STORE_ADVICE
from preflight.new_machine import NewMachine
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project
from preflight.project.root import CONFIG_NAME
from preflight.records.last_seen import LastSeenRecorder
from preflight.secrets.identities import DEFAULT_IDENTITY
from preflight_tui.console.actions.store_sudo import ensure_identity
from preflight_tui.console.home.session import Session
from preflight_tui.console.panes.hints import key_hint
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from preflight_tui.console.screens.form import Field, Form
from preflight_tui.views.text.parts import Parts, label
from preflight_tui.views.text.sanitize import one_line, plain, plain_lines

if TYPE_CHECKING:
    from preflight.doctor.login_key import OwnKey

_Result = TypeVar("_Result")

_FIELDS = (
    Field("address", "Address", "lobby.example.org, or 192.0.2.10:2222"),
    Field("name", "Name", "the address, without its domain"),
    Field("connection", "Connection", "ssh, winrm or winrm-https"),
    Field("username", "User", "as in ~/.ssh/config, or your own name"),
    Field(
        "password", "Password", "needed until your key is installed; or secret:NAME", is_secret=True
    ),
    Field("private_key", "Key file", "your SSH agent and the keys in ~/.ssh"),
    Field("groups", "Groups", "none; or names, separated by commas"),
)
_REMEMBERED = ("connection", "username", "private_key")
_NOTE = "A new Windows PC must be prepared first: preflight help prepare"
_BACK = "Back to the details"


class WideChoiceDialog(ChoiceDialog):
    """Has room for a whole fingerprint, and keeps its answers visible below a long text."""

    DEFAULT_CSS = """
    WideChoiceDialog #box { width: 76; }
    WideChoiceDialog #question { max-height: 65vh; }
    """


class _DeclinedError(Exception):
    """The operator returned to the form."""


class _KeyOffer(NamedTuple):
    """What the confirmation says about the SSH key. An ``answer`` without a ``key`` creates one."""

    lines: Sequence[Parts] = ()
    answer: Answer | None = None
    key: OwnKey | None = None


def add_machine(home: Session) -> None:
    """Start the dialogs."""
    home.jobs.start("add", "adding a machine", _Dialogs(home).run)


class _Dialogs:
    def __init__(self, home: Session) -> None:
        self._home, self._app = home, home.app
        self._loop = asyncio.get_running_loop()

    async def run(self) -> None:
        machine = NewMachine(**{"connection": "", **self._home.choices.login})
        while True:
            values = structs.asdict(machine)
            form = Form(
                "Add machine", _FIELDS, values, self._problem_of, submit="Connect", note=_NOTE
            )
            if not (values := await self._app.push_screen_wait(form)):
                return None
            machine = NewMachine(**values)
            try:
                return await self._test_and_add(machine)
            except _DeclinedError:
                continue
            except (PreflightError, OSError) as exc:
                lines: list[Parts] = [[(one_line(str(exc)), "error")]]
                dialog = WideChoiceDialog("Not added", lines, decline=_BACK)
                await self._app.push_screen_wait(dialog.unasked())

    def _problem_of(self, values: dict[str, str]) -> str:
        try:
            new_machine.preview(self._home.folder, NewMachine(**values))
        except (ConfigError, OSError) as exc:
            return str(exc)
        return ""

    async def _choose(
        self, title: str, lines: list[Parts], *answers: Answer, recommended: bool = False
    ) -> Answer:
        dialog = WideChoiceDialog(title, lines, *answers, decline=_BACK, recommended=recommended)
        answer = await self._app.push_screen_wait(dialog.unasked())
        if answer not in answers:
            raise _DeclinedError
        return answer

    def _ask(self, question: str) -> str:
        """Prompt for a passphrase, from another thread."""
        prompt = asyncio.run_coroutine_threadsafe(self._home.jobs.ask_secret(question), self._loop)
        answer = prompt.result()
        self._home.jobs.answers.pop(question, None)  # it may be mistyped, and asked for again
        if answer is None:
            raise _DeclinedError
        return answer

    async def _test_and_add(self, machine: NewMachine) -> None:
        folder = self._home.folder
        host = await asyncio.to_thread(new_machine.with_credentials, folder, machine, self._ask)
        report = Report(host)
        if host.transport != "ssh" or await self._verify_host_keys(report):
            await self._diagnose(report)
        machine, outcome = await self._confirm(machine, host, report)
        await self._add(machine, host, report, outcome)

    async def _verify_host_keys(self, report: Report) -> bool:
        """Have each unknown key on the way to the host confirmed. Return whether all are known."""
        await asyncio.to_thread(importlib.import_module, "preflight.targets.ssh.first_contact")
        from preflight.targets.ssh.first_contact import offered_key  # slow, hence the thread

        while True:
            try:
                offered = await offered_key(report.host)
            except TargetUnreachable as exc:
                report.add("connection", "failed", exc.message)
                return False
            if offered is None:
                return True
            algorithm, fingerprint = offered.key.get_algorithm(), offered.key.get_fingerprint()
            if offered.is_known:
                report.add("notice", "ok", f"host key {fingerprint}")
                return True
            server, file = str(offered.endpoint), offered.endpoint.known_hosts.path
            lines = host_key_lines(server, algorithm, fingerprint, file)
            await self._choose("New host key", lines, Answer("dialog.yes", "Trust this key"))
            offered.trust()

    async def _diagnose(self, report: Report) -> None:
        """Run ``doctor`` behind a dialog that shows its progress and can stop it."""
        title = f"Testing {plain(report.host.name)}"
        dialog = WideChoiceDialog(
            title,
            lambda: [*report_lines(report.results), [("◔ running doctor…", "checking")]],
            decline="Stop",
        )

        def show(_result: StepResult) -> None:
            dialog.show(None)

        report.on_result = show
        await self._behind(dialog, diagnose(report))

    async def _behind(
        self, dialog: ChoiceDialog, work: Coroutine[object, object, _Result]
    ) -> _Result:
        """Do ``work`` while ``dialog`` is open. To close the dialog stops the work."""

        def stop(_answer: Answer | None) -> None:
            task.cancel()

        task = asyncio.create_task(work)
        try:
            await self._app.push_screen(dialog.unasked(), stop)
            await asyncio.wait([task])
        finally:
            task.cancel()
        if task.cancelled():
            raise _DeclinedError
        while dialog in self._app.screen_stack:  # the help may be open above it
            await self._app.pop_screen()
        return task.result()

    async def _remember_login(self, host: Host) -> None:
        """Keep a password that is not stored for the console's commands."""
        from preflight.targets.ssh.route import find_route  # slow import

        route = await find_route(host)
        self._home.jobs.sudo.logins[host.name, route[-1].account] = host.password

    async def _confirm(
        self, machine: NewMachine, host: Host, report: Report
    ) -> tuple[NewMachine, str]:
        """Show the test's results. Return what to add, and a sentence about the SSH key."""
        project, name = self._home.overview.project, plain(host.name)
        has_logged_in = host.transport == "ssh" and report.info is not None
        offer = (
            await _offer_key(host, report) if machine.password and has_logged_in else _KeyOffer()
        )
        title, results = f"{name} {_verdict(report)}", report_lines(report.results)
        is_safe = report.passed
        while True:
            lines, answers = confirmation(project, machine, host, offer, has_passed=report.passed)
            answer = await self._choose(title, [*results, *lines], *answers, recommended=is_safe)
            if answer.key == "add.confirm":
                return machine, ""
            if answer.key == "add.without_password":
                if has_logged_in:
                    await self._remember_login(host)
                return structs.replace(machine, password=""), ""
            try:
                return await self._install_key(machine, host, offer.key)
            except (PreflightError, OSError) as exc:
                title, offer = f"{name} still needs its password", _KeyOffer()
                results: list[Parts] = [[(one_line(str(exc)), "error")]]

    async def _install_key(
        self, machine: NewMachine, host: Host, key: OwnKey | None
    ) -> tuple[NewMachine, str]:
        """Install ``key``, or a new one. Return what :meth:`_confirm` does."""
        from preflight.doctor.login_key import create_key, install_key  # slow import

        progress: list[Parts] = [[("◔ installing the key, and logging in with it…", "checking")]]
        dialog = WideChoiceDialog(f"Your SSH key on {plain(host.name)}", progress, decline="Stop")
        if await self._behind(dialog, install_key(host, key or create_key())):
            outcome = "It accepts your SSH key. The password is kept for sudo."
            return structs.replace(machine, password_for="sudo"), outcome
        outcome = "It accepts your SSH key. The password is not kept."
        return structs.replace(machine, password=""), outcome

    async def _add(self, machine: NewMachine, host: Host, report: Report, outcome: str) -> None:
        """Write the inventory entry and any secret, and show the machine in the list."""
        home, name = self._home, plain(host.name)
        can_encrypt = new_machine.can_encrypt(home.overview.project)
        needs_key = machine.has_plain_password and not can_encrypt
        created = await ensure_identity(home.jobs.run_command) if needs_key else ""
        identity = DEFAULT_IDENTITY if needs_key else ""
        warning = await asyncio.to_thread(
            new_machine.add, home.folder, machine, self._ask, identity=identity
        )
        if report.info is not None:
            contacts = LastSeenRecorder(home.folder, {host.name: host.endpoint})
            contacts.record_success(host.name, report.info, report.mac)
            contacts.save()
        await home.reload()
        home.choices.query = ""
        home.choices.login = {name: getattr(machine, name) for name in _REMEMBERED}
        home.go("targets", host.name)
        check = key_hint(self._app, "home.check", "to see what would change.")
        notes: list[Parts] = [[(line, "")] for line in plain_lines(f"{outcome}\n{created}".strip())]
        if warning:
            notes += [[(line, "warning")] for line in plain_lines(f"Warning: {warning}")]
        self._app.toast([(f"Added {name}. Press ", ""), check], *notes)


async def _offer_key(host: Host, report: Report) -> _KeyOffer:
    from preflight.doctor.login_key import find_key  # slow import

    try:
        return key_offer(await find_key(host), is_windows=report.windows)
    except PreflightError as exc:
        return _KeyOffer([[(f"Your SSH key cannot be installed: {one_line(str(exc))}", "warning")]])


def key_offer(key: OwnKey | None, *, is_windows: bool) -> _KeyOffer:
    """Offer to install ``key``, or to create one."""
    from preflight.doctor.login_key import NEW_KEY_FILE

    if key is None:
        action = "Create an SSH key, install it"
        which = f"You have no SSH key. A new one has no passphrase: {NEW_KEY_FILE}"
    else:
        action = "Install your SSH key"
        which = f"Your key{' in the agent' if key.needs_agent else ''}: {key.fingerprint}"
    effect = "With a key, the password is kept only if sudo needs it."
    if is_windows:
        effect = "With a key, the password is not kept. All administrators share their keys."
    answer = Answer("add.install_key", f"{action}, and add the machine")
    return _KeyOffer([[(which, "")], [(effect, "")]], answer, key)


def confirmation(
    project: Project, machine: NewMachine, host: Host, offer: _KeyOffer, *, has_passed: bool
) -> tuple[list[Parts], list[Answer]]:
    """Return the lines below the test's results, and the ways to add the machine."""
    name = plain(host.name)
    add = Answer("add.confirm", f"Add {name} to {CONFIG_NAME}" if has_passed else "Add it anyway")
    answers = [add]
    if offer.answer is not None:
        # Not for a stray `y` after a failed test: the answer changes the machine.
        install = offer.answer._replace(needs_own_key=not has_passed)
        answers = [install, add._replace(label="Add it, and keep logging in with the password")]
    login = [*offer.lines]
    if machine.has_plain_password:
        answers.append(Answer("add.without_password", "Add it without the password"))
        secret = new_machine.secret_name(project, host)
        key = "" if new_machine.can_encrypt(project) else f", with the key in {DEFAULT_IDENTITY}"
        login.append(
            [(f"If it is kept, the password is encrypted as the secret {secret}{key}.", "")]
        )
    lines: list[Parts] = [[], *login] if login else []
    if host.name in (*project.groups, *host.groups):
        clash = f"{name} is also a group, which -t {name} selects: go back to rename it."
        lines += [[], [(clash, "warning")]]
    if not project.has_inventory:
        lines += [[], [("Playbooks then run on it instead of on this machine.", "warning")]]
    return lines, answers


def _verdict(report: Report) -> str:
    """Call a machine ready only if tasks can have all rights on it."""
    if not report.passed:
        return "failed the test"
    for result in report.results:
        if result.step == "elevation" and result.reason is Reason.SUDO_PASSWORD_REQUIRED:
            return "works, and root needs a password"
        if result.step == "elevation" and result.status != "ok":
            return f"works, but not as {'administrator' if report.windows else 'root'}"
    return "is ready"


def _for_console(result: StepResult) -> StepResult:
    """Replace the advice on variables and flags, since the console asks for the password."""
    if result.step == "elevation" and result.reason is Reason.SUDO_PASSWORD_REQUIRED:
        remedy = "The console asks for it when a task needs root, and offers to store it."
        return structs.replace(result, detail="sudo needs a password", remedy=remedy)
    if result.step == "login" and STORE_ADVICE in result.detail:
        remedy = "Go back to the details, and fill in Password or Key file."
        return structs.replace(
            result, detail=result.detail.replace(STORE_ADVICE, ""), remedy=remedy
        )
    return result


def host_key_lines(server: str, algorithm: str, fingerprint: str, file: Path) -> list[Parts]:
    """Return the question whether to trust a host key."""
    kind = next((name for name in ("ed25519", "ecdsa") if name in algorithm), "rsa")
    public = f"/etc/ssh/ssh_host_{kind}_key.pub"
    return [
        [(plain(server), "bold"), (f" identifies itself with this {plain(algorithm)} key:", "")],
        [],
        [(f"  {fingerprint}", "accent")],
        [],
        [("To be sure that it is your machine, compare with what it prints for", "")],
        [(f"  ssh-keygen -lf {public}", "in")],
        [("On Windows, the file is in C:\\ProgramData\\ssh.", "muted")],
        [],
        label("stored in", [(plain(str(file)), "")]),
    ]


def report_lines(results: Sequence[StepResult]) -> list[Parts]:
    """Return the problems with their remedies, then the passed steps and what they found."""
    lines: list[Parts] = []
    for status, symbol, style in (("failed", "✗", "error"), ("warning", "!", "warning")):
        for result in (_for_console(result) for result in results if result.status == status):
            lines.append([(f"{symbol} {result.step}: ", style), (one_line(result.detail), "")])
            lines += [[(one_line(result.remedy), "muted")]] if result.remedy else []
    passed = [result for result in results if result.status == "ok"]
    if steps := dict.fromkeys(result.step for result in passed if result.step != "notice"):
        lines.append([("✓ ", "ok"), (", ".join(steps), "")])
    found = [result.detail for result in passed if result.step in ("shell", "notice")]
    return lines + [[(f"  {one_line(detail)}", "muted")] for detail in found]
