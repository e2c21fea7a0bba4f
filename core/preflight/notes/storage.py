"""A note's format, and its files: in the login's home, and in the folder that accounts share.

``shared.py`` explains how the two copies relate. The controller has its own record, so a note that
cannot be read or written fails nothing.
"""

from __future__ import annotations

import asyncio
import hashlib
import json
from binascii import a2b_base64
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from shlex import quote
from typing import Annotated, Literal, NamedTuple, TypeVar, cast

import msgspec

from preflight.errors import PreflightError, Reason, TargetError
from preflight.interfaces.sudo import StartsSudoShells
from preflight.interfaces.target import Account, Become, Script, ScriptTarget, Target
from preflight.scripting.posix import compact

T = TypeVar("T")

SHARED_TOP = "/var/lib/preflight-tui"
JOURNAL_DAYS = 400
JOURNAL_BYTES = 256 * 1024
APPLY_BYTES = 224 * 1024
"""What a journal that is trimmed keeps of its applies."""

_EARLIEST, _LATEST = datetime(1971, 1, 1, tzinfo=UTC), datetime(9000, 1, 1, tzinfo=UTC)
_TRIMMED_BYTES = 240 * 1024  # commands get what the applies leave of this
_COMMAND_BYTES = 16 * 1024  # but no less than this
_MAX_HISTORY = 100
_TIMEOUT_S = 15.0
_CLOCK_MARGIN_S = 300
_MAX_BYTES = 16 * 1024 * 1024
_FOLDER = """\
case ${XDG_STATE_HOME-} in /*) d=$XDG_STATE_HOME ;; *) d=${HOME:?}/.local/state ;; esac
d=$d/preflight-tui/notes
"""
OPEN_SHARED = f"""\
pf_shared={SHARED_TOP}/notes
[ -d $pf_shared ] || {{ (umask 022; mkdir -p {SHARED_TOP}) && mkdir -p -m 700 $pf_shared; }}
"""
"""Sets ``$pf_shared`` in a script that runs as root. It fails if the folder cannot be created."""

_ENTER_SHARED = (
    OPEN_SHARED + '[ -d "$pf_seen" ] || mkdir -p -m 700 "$pf_seen" || exit\nd=$pf_shared\n'
)

# Sets $pf_newer to the copy of the file $1 that counts, and $pf_older to one that must be merged
# with it. It succeeds if the home's copy has news. Some systems have no cmp.
_VERSIONS = compact("""\
pf_shared=$pf_top/notes pf_seen=$pf_top/account-$pf_uid
pf_versions() {
    pf_older= pf_newer=$pf_shared/$1 pf_own=$pf_notes/$1 pf_kept=$pf_seen/$1
    case $1 in lock-*) return 1 ;; esac
    [ -f "$pf_own" ] && [ ! -h "$pf_own" ] || return
    if [ -f "$pf_kept" ] && [ -f "$pf_newer" ]; then
        [ ! "$pf_own" -ot "$pf_kept" ] || return
        cmp -s "$pf_own" "$pf_kept"
        case $? in
            0) return 1 ;;
            127) [ "$(cat "$pf_own")" != "$(cat "$pf_kept")" ] || return ;;
        esac
    fi
    if [ ! -f "$pf_newer" ] || [ "$pf_newer" -ef "$pf_kept" ]; then pf_newer=$pf_own
    elif [ "$pf_own" -nt "$pf_newer" ]; then pf_older=$pf_newer pf_newer=$pf_own
    else pf_older=$pf_own
    fi
}
""")
LIST_SHARED = _VERSIONS + compact("""\
pf_send() {
    pf_versions "$1"
    for pf_own in "$pf_older" "$pf_newer"; do
        [ ! -f "$pf_own" ] || { read -r pf_value <"$pf_own"; pf_add shared "$1 $pf_value"; }
    done
}
for pf_file in "$pf_shared/$pf_note_prefix"*.json; do pf_send "${pf_file##*/}"; done
for pf_file in "$pf_notes"/*json; do
    pf_file=${pf_file##*/}
    pf_versions "$pf_file" || continue
    pf_add unshared yes
    [ -f "$pf_shared/$pf_file" ] || case $pf_file in "$pf_note_prefix"*) pf_send "$pf_file" ;; esac
done
pf_send identity.json; pf_send "$pf_note_file"
for pf_file in "$pf_shared/lock-${pf_note_prefix#change-}"*.json; do
    [ ! -f "$pf_file" ] || { read -r pf_value <"$pf_file"; pf_add lock "$pf_value"; }
done
""")
"""Reports the notes that a login brings to the probe's ``pf_add``. It runs as root."""

# Copies the home's news to the shared folder, and prints the files that must be merged first.
_SHARE = _VERSIONS + compact(f"""\
for pf_file in "$pf_notes"/*json; do
    n=${{pf_file##*/}}
    pf_versions "$n" || continue
    {OPEN_SHARED}umask 077
    [ -d "$pf_seen" ] || mkdir -p "$pf_seen" || exit
    f=$pf_shared/$n
    if [ "${{n##*.}}" = ndjson ]; then
        cat "$pf_own" >"$f.$$" && echo >>"$f" &&
            {{ LC_ALL=C grep -avxFf "$f" "$f.$$" >>"$f" || [ $? = 1 ]; }} &&
            mv -f "$f.$$" "$pf_seen/$n"
    elif [ -n "$pf_older" ]; then
        for f in "$pf_older" "$pf_newer"; do printf 'conflict=%s ' "$n"; cat "$f"; echo; done
    else
        cat "$pf_own" >"$f.$$" && touch -r "$pf_own" "$f.$$" &&
            mv -f "$f.$$" "$f" && ln -f "$f" "$pf_seen/$n"
    fi || {{ rm -f "$f.$$"; exit 1; }}
done
""")
_READ = 'cat "$f"'
_READ_SHARED = """\
for f in "$pf_older" "$pf_newer"; do [ ! -f "$f" ] || { cat "$f"; echo; }; done
"""
# Other accounts can read a program's arguments, and a long variable would keep it from starting.
_TAKE_TEXTS = "text=$NOTE known=$KNOWN entry=$ENTRY; unset NOTE KNOWN ENTRY\n"
_KEEP_IF_CHANGED = """\
if [ -f "$f" ] && found=$(cat "$f") && [ -n "$found" ] && [ "$found" != "$known" ]; then
    cat "$f"; exit
fi
"""
# Under sudo, HOME may be another account's, which must not get folders that it cannot open.
# Only a built-in printf gets the text.
_WRITE = """\
p=$d; while [ ! -e "$p/" ]; do p=${p%/*}; done
[ -O "$p/" ] || exit 1
umask 077
[ -d "$d" ] || mkdir -p "$d" || exit 1
PATH=/dev/null printf %s "$text" >"$f.$$" 2>/dev/null || cat >"$f.$$" <<END
$text
END
[ $? = 0 ] && [ -s "$f.$$" ] && mv -f "$f.$$" "$f" || { rm -f "$f.$$"; exit 1; }
"""
# Appending is safe while another run writes too. The line feed in front ends a line that a full
# disk has torn. On Linux, the position in the open file is the journal's size, which saves the
# process of wc. Only the size removes lines, so that a wrong clock cannot erase a journal. Applies
# and commands are trimmed separately, and a command removes no apply.
_APPEND = f"""\
newest() (
    export LC_ALL=C
    {{ echo; grep -aF $1 ',"playbook":"' "$j" | sort; }} | tail -c $2 | sed 1d
)
append() {{
    p=$d; while [ ! -e "$p/" ]; do p=${{p%/*}}; done
    [ -O "$p/" ] && {{ [ -f "$j" ] || [ ! -e "$j" ]; }} || return
    umask 077
    [ -d "$d" ] || mkdir -p "$d" || return
    for old in $former; do
        [ ! -f "$d/$old" ] || {{ echo >>"$j"; LC_ALL=C grep -avxFf "$j" "$d/$old" >>"$j"; }}
    done
    size=
    {{
        PATH=/dev/null printf '\\n%s\\n' "$entry" || cat <<END || return

$entry
END
        read -r _ size </proc/self/fdinfo/1
    }} >>"$j" || [ -w "$j" ] || return
    case $size in '' | 0 | *[!0-9]*) size=$(wc -c <"$j") || return ;; esac
    [ $size -gt {JOURNAL_BYTES} ] || return 0
    newest '' $apply_bytes >"$j.$$" && room=$(({_TRIMMED_BYTES} - $(wc -c <"$j.$$"))) &&
        newest -v $((room > {_COMMAND_BYTES} ? room : {_COMMAND_BYTES})) >>"$j.$$" &&
        [ -s "$j.$$" ] && mv -f "$j.$$" "$j" || rm -f "$j.$$"
}}
"""


class Run(msgspec.Struct, frozen=True):
    """Identifies a run. The start time tells apart runs to which ``--run-id`` gave the same id."""

    id: str
    started_at: str


class Due(msgspec.Struct, frozen=True, order=True):
    """The task ``handler`` has to run, because ``run`` began a change in the task ``cause``."""

    handler: str
    cause: str
    run: str


class Origin(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """Who rolled out which commit, and with which options, as they would be typed."""

    user: str = ""
    commit: str = ""
    has_edits: bool = False
    waves: str = ""
    soak: str = ""
    max_failed: str = ""


class Halt(msgspec.Struct, frozen=True, kw_only=True):
    """An *entry*: the rollout ``run`` stopped early, and left ``target`` broken or in its soak."""

    run: Run
    target: str
    # The keys of the tasks that changed `target`.
    tasks: frozenset[str]
    # Always empty in a new entry, and never read. Releases before 0.17 cannot decode a note whose
    # entries lack the field, and would then lose its pending restarts.
    digest: str
    # The tasks that may be to blame. Releases before 0.17 remove those that have run here.
    suspects: frozenset[str]
    # Releases before 0.9 neither write nor keep the following.
    origin: Origin | None = None
    own_digest: str = ""  # only kept for releases before 0.17, which may have written it
    has_gone_on: bool = False  # a rollout has since succeeded without ``target``
    is_repaired: bool = False  # ``target`` has since passed its soak; since 0.10

    @property
    def is_closed(self) -> bool:
        return self.has_gone_on or self.is_repaired

    @property
    def is_open(self) -> bool:
        return bool(self.suspects) and not self.is_closed

    @property
    def key(self) -> tuple[Run, str]:
        """What the copies of this entry on all targets have in common."""
        return self.run, self.target


class Soak(msgspec.Struct, frozen=True):
    """A soak as it is planned. ``start`` is a Unix time on the controller's clock."""

    start: float
    seconds: float

    def seconds_left(self, now: float) -> float:
        """Return 0 also if the start is far ahead, so that a wrong clock cannot prolong a soak."""
        has_begun = now >= self.start - _CLOCK_MARGIN_S
        return max(0.0, self.start + self.seconds - now) if has_begun else 0.0


class Note(msgspec.Struct, frozen=True, kw_only=True):
    """What a target remembers of one playbook. Each time is the start of a run, or empty."""

    version: Literal[1] = 1
    # The latest runs that began a change here, oldest first.
    runs: tuple[Run, ...] = ()
    # The pending restarts.
    due: tuple[Due, ...] = ()
    # The restarts that another controller carried out than the one that left them pending.
    done: tuple[Due, ...] = ()
    definitions: dict[str, str] = {}  # the digest of each handler as it last ran
    changed_by: dict[str, str] = {}  # by task, the last run that completed a change with it
    halts: tuple[Halt, ...] = ()
    # The last apply that brought `due` up to date.
    settled_at: str = ""
    passed_at: str = ""  # that rollout left the target healthy
    broken_at: str = ""  # that rollout found it healthy, and left it unhealthy
    broken_by: str = ""  # the id of that run; since 0.11 it stays until a soak has passed
    broken_origin: Origin | None = None  # of that run, since 0.9
    unproven_at: str = ""  # that rollout began a change, and has not ended its soak; since 0.10
    soak: Soak | None = None  # the one that is running, unless its rollout was stopped; since 0.17
    unproven_tasks: frozenset[str] = frozenset()  # of all rollouts since a soak ended; since 0.17


class JournalTask(msgspec.Struct, frozen=True, array_like=True):
    """A task, or a built-in action, that has changed a target. Its name is not rendered."""

    key: str
    name: str
    outcome: Literal["changed", "failed", "cancelled"]


class JournalEntry(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """One line of a target's journal. The scripts that sort its lines expect ``at`` first."""

    at: Annotated[datetime, msgspec.Meta(tz=True)]  # when the run began
    written_at: Annotated[datetime, msgspec.Meta(tz=True)]
    run: str
    user: str
    playbook: str = ""  # empty for a one-off command
    program: str = ""  # that a one-off command runs, or its module
    commit: Annotated[str, msgspec.Meta(pattern=r"\A[0-9a-f]*\Z")] = ""
    has_edits: bool = False
    tasks: tuple[JournalTask, ...] | None = None  # None in the line that opens an entry


class JournalLine(NamedTuple):
    """A line to append to the journal ``name``, after it has got the lines of ``former`` ones."""

    name: str
    text: str
    apply_bytes: int  # what is kept of the applies, if the line makes the journal too long
    former: tuple[str, ...] = ()


def name_digest(names: list[str]) -> str:
    """Return what stands for some names in the name of a file."""
    return hashlib.sha256(json.dumps(names).encode()).hexdigest()[:16]


def is_plausible(moment: datetime) -> bool:
    """Return whether a time that a target has stored can be shown in every time zone."""
    return _EARLIEST < moment < _LATEST


def latest(entries: Iterable[T]) -> tuple[T, ...]:
    """Return the last ``_MAX_HISTORY`` distinct entries, in the order of their first occurrence."""
    return tuple(dict.fromkeys(entries))[-_MAX_HISTORY:]


def decode_note(text: str) -> Note:
    """Return the note, or an empty one if it is missing or damaged."""
    try:
        return msgspec.json.decode(text, type=Note)
    except (msgspec.DecodeError, UnicodeError):
        return Note()


def reads_shared(account: Account) -> bool:
    """Return whether to read the shared folder. Until it has more than the home, sudo can wait."""
    return account.sharing is not None and (account.has_colleagues or not account.has_unshared)


def login_names(target_prefix: str, note_file: str) -> str:
    """Return the line that tells a script which notes a login brings."""
    return f"pf_top={SHARED_TOP} pf_note_prefix={target_prefix} pf_note_file={note_file}\n"


async def read_versions(target: Target, name: str) -> list[str]:
    """Return a file's text. Two texts, of which the second is newer, have yet to be merged."""
    return [line for line in (await exchange(target, name, b"") or "").split("\n") if line.strip()]


async def read_file(target: Target, name: str) -> str:
    """Return the text of a file in the notes folder, or "" if it cannot be read."""
    if reads_shared(target.account):
        return "".join((await read_versions(target, name))[-1:])
    return await exchange(target, name, b"") or ""


async def are_as_at_login(target: Target, change_prefix: str) -> bool:
    """Return whether a target still answers, and has just the notes that its login found."""
    account = target.account
    at_login = {*account.change_notes, account.note, ""}
    with suppress(PreflightError, TimeoutError):
        async with asyncio.timeout(_TIMEOUT_S):
            if target.info.runtime_kind == "windows-powershell":
                names = {"notes": change_prefix, "note": target.note_file.removesuffix(".json")}
                listing = await _call_script(target, "list", names)
                if account.sharing is not None:
                    return {*values_of("shared", listing)} == {*account.shared_notes}
                return {*values_of("own", listing), ""} == at_login
            if reads_shared(account):
                return await list_shared(target, change_prefix) == account.shared_notes
            files = f'"$d"/{change_prefix}*.json "$d"/{target.note_file}'
            script = f'{_FOLDER}for f in {files}; do cat "$f"; echo; done'
            if account.own_notes and not account.has_colleagues:
                is_own = f'[ ! -d "$f" ] || [ "${{f##*-}}" = {account.uid} ]'
                script += f"; for f in {SHARED_TOP}/account-*; do {is_own} || exit; done"
            result = await target.exec(script, short=True, keep_bytes=_MAX_BYTES)
            return result.exit_code == 0 and {*result.text.splitlines(), ""} == at_login
    return False


async def list_shared(target: Target, change_prefix: str) -> tuple[str, ...]:
    """Return ``Account.shared_notes`` anew from a POSIX target. Raises ``PreflightError``."""
    return values_of("shared", await run_as_root(target, listing_script(target, change_prefix)))


def listing_script(target: Target, change_prefix: str) -> str:
    """Return a script for :func:`run_as_root` that prints what a login as root would bring."""
    add = """pf_add() { printf '%s=%s\\n' "$1" "$2"; }\n"""
    return login_names(change_prefix, target.note_file) + add + LIST_SHARED


def values_of(key: str, output: str) -> tuple[str, ...]:
    """Return the values of the lines ``key=value``."""
    lines = (line.rstrip("\r").partition("=") for line in output.split("\n"))
    return tuple(value for name, _, value in lines if name == key)


async def run_as_root(target: Target, script: str) -> str:
    """Return the output of a script for a POSIX target's shared folder. Raises ``PreflightError``.

    If this is what starts the shell under sudo, it costs no round trip of its own.
    """
    become, script = target.account.sharing, f"{_accounts_names(target.account)}{script}\necho end="
    if become and isinstance(target, StartsSudoShells):
        output = await target.start_sudo_shell(become, f"({script})")
        if values_of("end", output):
            return output
    result = await target.exec(script, become=become, short=True, keep_bytes=_MAX_BYTES)
    if result.exit_code != 0:
        raise TargetError(result.error_text.strip() or f"exit code {result.exit_code}")
    return result.text


async def share(target: Target, then: str = "") -> str:
    """Copy the home's news to the shared folder, and run ``then``. Raises ``PreflightError``.

    The output has a line ``conflict=NAME TEXT`` for both versions of each file that must be merged.
    """
    account = target.account
    if target.info.runtime_kind == "windows-powershell":
        output = await _call_script(target, "share", {})
    else:
        if account.caller:  # it is in a subshell, because it sets the names of another account
            names = _accounts_names(account.caller)
            then = f"({names}{_SHARE}) || exit\n{then}"
        output = await run_as_root(target, _SHARE + then)
    account.has_unshared = False
    return output


async def prepare_to_write(target: Target) -> None:
    """Begin to share, if that has waited for the first write. Raises if the connection is lost.

    Sudo may ask for a password, so do not set a time limit. If it refuses, sharing is turned off.
    """
    if target.account.sharing and target.account.has_unshared:
        try:
            await share(target)
        except TargetError as exc:
            if exc.reason is Reason.UNKNOWN_OUTCOME:
                raise
            stop_sharing(target.account, exc)


def stop_sharing(account: Account, error: PreflightError) -> None:
    """Go on with the home's files alone, and tell the operator."""
    account.sharing = None
    cause = error.message.partition("\n")[0]
    account.notices.append(f"cannot share the tracking files with other accounts: {cause}")


async def write_file(
    target: Target, name: str, content: bytes, others: Mapping[str, str] = {}
) -> bool:
    """Replace a file in the folder of the notes, and return whether that worked."""
    return await exchange(target, name, content, others=others) is not None


class _Exchange(NamedTuple):
    """The arguments of :func:`exchange`."""

    name: str
    text: str
    known: str
    others: Mapping[str, str]
    journal: JournalLine | None

    @property
    def writes(self) -> bool:
        return bool(self.text or self.journal)

    @property
    def env(self) -> dict[str, str]:
        others = {f"NOTE_{number}": text for number, text in enumerate(self.others.values())}
        entry = self.journal.text if self.journal else ""
        return {"NOTE": self.text, "KNOWN": self.known, "ENTRY": entry, **others}

    def script(self, *, compares: bool, is_shared: bool = False) -> str:
        """Return the commands for the folder ``$d``. A journal that fails is named on stderr."""
        script = ""
        if journal := self.journal:
            script += f"apply_bytes={journal.apply_bytes} former='{' '.join(journal.former)}'\n"
            script += f"{_APPEND}j=$d/{journal.name}; append 2>/dev/null || echo $j >&2\n"
            if is_shared:
                script += f"(d=$pf_seen j=$pf_seen/{journal.name}; append) 2>/dev/null || :\n"
        remember = 'ln -f "$f" "$pf_seen/${f##*/}"\n' if is_shared else ""
        if self.name:
            script += f"f=$d/{self.name}\n{_KEEP_IF_CHANGED if compares and self.known else ''}"
            script += _WRITE + remember if self.text else _READ
        for number, other in enumerate(self.others):
            script += f"f=$d/{other} text=$NOTE_{number}\n{_WRITE}{remember}"
        return script


async def exchange(
    target: Target,
    name: str,
    content: bytes,
    known: bytes = b"",
    others: Mapping[str, str] = {},
    journal: JournalLine | None = None,
) -> str | None:
    """Write or read a file in the notes folder, in one round trip. Return ``None`` on failure.

    - Without ``content``, return the file's text: see :func:`read_versions`.
    - With ``content``, replace the file and return "".
    - With ``known`` too, first compare the file with that text. If another run has written
      something else, leave the file alone and return its text. A missing or empty file is always
      written.

    ``others`` are the texts of additional files, by name, which are written after ``content``.
    The ``journal`` gets its line first, whatever becomes of the file, whose ``name`` may be empty.
    """
    request = _Exchange(name, content.decode(), known.decode(), others, journal)
    with suppress(PreflightError, TimeoutError):
        if request.writes:
            await prepare_to_write(target)
        async with asyncio.timeout(_TIMEOUT_S):
            if target.info.runtime_kind == "windows-powershell":
                return await _exchange_on_windows(target, request)
            if target.info.runtime_kind == "posix-shell":
                return await _exchange_on_posix(target, request)
    return None  # also for a device, which has no files


async def _exchange_on_windows(target: Target, request: _Exchange) -> str | None:
    params = request._asdict() | {
        "others": [{"name": name, "text": text} for name, text in request.others.items()],
        "journal": request.journal and request.journal._asdict(),
    }
    reply = await _call(target, "note", params)
    if reply.get("unwritten"):
        _tell_unwritten(target.account)
    return None if reply.get("failed") else str(reply.get("text", ""))


async def _exchange_on_posix(target: Target, request: _Exchange) -> str | None:
    account = target.account

    async def run(script: str, become: Become | None = None) -> str | None:
        result = await target.exec(
            _TAKE_TEXTS + script, env=request.env, become=become, short=True, keep_bytes=_MAX_BYTES
        )
        is_decisive = become or not account.sharing
        if request.writes and is_decisive and (result.exit_code != 0 or result.stderr):
            _tell_unwritten(account)
        return result.text if result.exit_code == 0 else None

    if not reads_shared(account):
        return await run(_FOLDER + request.script(compares=True))
    names = _accounts_names(account) + _VERSIONS
    if not request.writes:
        return await run(f"{names}pf_versions {request.name}\n{_READ_SHARED}", account.sharing)

    # The shared copy decides whether another run has written the file. Root must not write to
    # another account's home, where a link could lead anywhere, so the login does that meanwhile.
    at_home = _FOLDER + request.script(compares=False)
    shared = names + _ENTER_SHARED + request.script(compares=True, is_shared=True)
    if account.uid == 0:
        found = await run(f"({at_home}) 2>/dev/null\n{shared}", account.sharing)
    else:
        results = await asyncio.gather(
            run(shared, account.sharing), run(at_home), return_exceptions=True
        )
        if isinstance(found := results[0], BaseException):
            raise found
    if found:  # the home's copy must not pass for a newer one
        request = _Exchange(request.name, found, "", {}, None)
        await run(_FOLDER + request.script(compares=False))
    return found


async def run_in_folders(
    target: Target, script: str, env: Mapping[str, str], journal: JournalLine | None
) -> str:
    """Run a POSIX script with ``$d`` as each folder that the run uses, after a journal's line.

    Returns all output, in one round trip. Raises ``PreflightError``. In the shared folder,
    ``$pf_seen`` is set too.
    """
    account, request = target.account, _Exchange("", "", "", {}, journal)

    async def run(text: str, become: Become | None = None) -> str:
        variables = {**request.env, **env}
        return (
            await target.exec(_TAKE_TEXTS + text, env=variables, become=become, short=True)
        ).text

    at_home = f"(pf_seen=\n{_FOLDER}{request.script(compares=False)}{script})\n"
    if not reads_shared(account):
        return await run(at_home)
    shared = _accounts_names(account) + _VERSIONS + _ENTER_SHARED
    shared += request.script(compares=False, is_shared=True) + script
    if account.uid == 0:
        return await run(at_home + shared)
    own, others = await asyncio.gather(
        run(at_home), run(shared, account.sharing), return_exceptions=True
    )
    if isinstance(own, BaseException):
        raise own
    if isinstance(others, TargetError) and others.reason is not Reason.UNKNOWN_OUTCOME:
        stop_sharing(account, others)  # a task may have changed the rules of sudo
        return own
    if isinstance(others, BaseException):
        raise others
    return own + others


async def call_after_journal(
    target: Target, name: str, params: Mapping[str, object], journal: JournalLine | None
) -> str:
    """Like :func:`run_in_folders` on Windows. The script passes ``$Params.note`` to note.ps1."""
    note = journal and {"journal": journal._asdict(), "shared": target.account.sharing is not None}
    return str((await _call(target, name, {**params, "note": note}, uses="note")).get("text", ""))


async def read_from(target: Target, names: Sequence[str], offset: int) -> bytes:
    """Return all copies of some journals, joined, from ``offset`` on. Raises ``PreflightError``.

    A file that does not exist is empty, and a device has no files.
    """
    if target.info.runtime_kind == "windows-powershell":
        params = {"names": list(names), "offset": offset, "limit": _MAX_BYTES}
        return a2b_base64(await _call_script(target, "read-from", params))
    if target.info.runtime_kind != "posix-shell":
        return b""
    script, add, become = _FOLDER, 'set -- "$@" "$d/$n"', None
    if reads_shared(account := target.account):
        script, become = _accounts_names(account) + _VERSIONS, account.sharing
        add = '! pf_versions $n || set -- "$@" "$pf_own"; set -- "$@" "$pf_shared/$n"'
    script += f"""set --; for n in {" ".join(names)}; do {add}; done
for f; do
    [ ! -e "$f" ] || {{ [ -f "$f" ] && [ -r "$f" ]; }} ||
        {{ echo "$f is not a file that can be read" >&2; exit 1; }}
done
for f; do [ ! -e "$f" ] || cat "$f"; done | tail -c +{offset + 1}
"""
    result = await target.exec(script, become=become, short=True, keep_bytes=_MAX_BYTES)
    if result.exit_code != 0:
        raise TargetError(result.error_text.strip() or f"cannot read {names[-1]}")
    return result.stdout


def powershell_functions() -> str:
    """Return the functions of ``shared-folder.ps1``, such as ``Open-SharedFolder``."""
    return _powershell("shared-folder")


def _accounts_names(account: Account) -> str:
    return f"pf_top={SHARED_TOP} pf_uid={account.uid} pf_notes={quote(account.own_notes)}\n"


def _tell_unwritten(account: Account) -> None:
    account.notices.append(
        "cannot write the tracking files, so other checkouts will not know of this run"
    )


def _powershell(name: str) -> str:
    from importlib.resources import files  # slow to import

    return (files("preflight.notes") / f"{name}.ps1").read_text(encoding="ascii")


def _script(name: str, *uses: Script) -> Script:
    text = _powershell(name).replace("# (shared-folder.ps1)\n", powershell_functions())
    return Script(name=name, text=text, uses=uses)


async def _call(
    target: Target, name: str, params: Mapping[str, object], uses: str = ""
) -> dict[str, object]:
    """Run one of the scripts in this package. They all get the functions for the shared folder."""
    script = _script(name, _script(uses)) if uses else _script(name)
    params = {**params, "shared": target.account.sharing is not None}
    return await cast("ScriptTarget", target).call(script, params)


async def _call_script(target: Target, name: str, params: Mapping[str, object]) -> str:
    return str((await _call(target, name, params)).get("text", ""))
