"""A note's format, and its file in the state folder of the account that preflight logs in to.

The controller has its own record, so a note that cannot be read or written fails nothing.
"""

from __future__ import annotations

import asyncio
import hashlib
import json
from binascii import a2b_base64
from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from typing import Annotated, Literal, NamedTuple, TypeVar, cast

import msgspec

from preflight.errors import PreflightError, TargetError
from preflight.interfaces.target import Script, ScriptTarget, Target

T = TypeVar("T")

SHARED_TOP = "/var/lib/preflight-tui"
JOURNAL_DAYS = 400
JOURNAL_BYTES = 256 * 1024

_EARLIEST, _LATEST = datetime(1971, 1, 1, tzinfo=UTC), datetime(9000, 1, 1, tzinfo=UTC)
_MAX_HISTORY = 100
_TIMEOUT_S = 15.0
_CLOCK_MARGIN_S = 300
_MAX_BYTES = 16 * 1024 * 1024
_FOLDER = """\
case ${XDG_STATE_HOME-} in /*) d=$XDG_STATE_HOME ;; *) d=${HOME:?}/.local/state ;; esac
d=$d/preflight-tui/notes
"""
_READ = 'cat "$f"'
_KEEP_IF_CHANGED = """\
known=$KNOWN; unset KNOWN
if [ -f "$f" ] && found=$(cat "$f") && [ -n "$found" ] && [ "$found" != "$known" ]; then
    cat "$f"; exit
fi
"""
# Under sudo, HOME may be another account's, which must not get folders that it cannot open.
# Only a built-in printf gets the text, because other accounts can read a program's arguments.
_WRITE = """\
text=$NOTE; unset NOTE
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
# disk has torn. Only the first lines can expire, so that a wrong clock cannot erase a journal.
# On Linux, the position in the open file is the journal's size, which saves the process of wc.
_APPEND = f"""\
entry=$ENTRY; unset ENTRY
append() {{
    p=$d; while [ ! -e "$p/" ]; do p=${{p%/*}}; done
    [ -O "$p/" ] && {{ [ -f "$j" ] || [ ! -e "$j" ]; }} || return
    umask 077
    [ -d "$d" ] || mkdir -p "$d" || return
    size=
    {{
        PATH=/dev/null printf '\\n%s\\n' "$entry" || cat <<END

$entry
END
        read -r _ size </proc/self/fdinfo/1
    }} >>"$j"
    case $size in '' | 0 | *[!0-9]*) size=$(wc -c <"$j") || return ;; esac
    if [ $size -gt {JOURNAL_BYTES} ]; then
        tail -c {JOURNAL_BYTES * 7 // 8} "$j" | sed 1d >"$j.$$"
    else
        count=0 expired=0
        while [ $((count += 1)) -le 40 ] && read -r line; do
            case $line in '{{"at":"'[1-9][0-9][0-9][0-9]-[0-9][0-9]-[0-9][0-9]T*)
                day=${{line%%T*}}; day=${{day##*\\"}}; month=${{day%-*}}
                [ "${{day%%-*}}${{month#*-}}${{day##*-}}" -lt "$first_day" ] || break
                expired=$count
            esac
        done <"$j"
        [ $expired != 0 ] || return
        sed "1,${{expired}}d" "$j" >"$j.$$"
    fi && [ -s "$j.$$" ] && mv -f "$j.$$" "$j" || rm -f "$j.$$"
}}
append 2>/dev/null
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
    """One line of a target's journal. The scripts that remove old lines expect ``at`` first."""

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
    """A line to append to the journal ``name``, whose lines from before ``first_day`` expire."""

    name: str
    text: str
    first_day: str  # such as 20270131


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


async def read_file(target: Target, name: str) -> str:
    """Return the text of a file in the notes folder, or "" if it cannot be read."""
    return await exchange(target, name, b"") or ""


async def are_as_at_login(target: Target, change_prefix: str) -> bool:
    """Return whether a POSIX target still answers, and has just the notes that its login found."""
    files = f'"$d"/{change_prefix}*.json "$d"/{target.note_file}'
    script = f'{_FOLDER}for f in {files}; do cat "$f"; echo; done'
    at_login = {*target.account.change_notes, target.account.note, ""}
    with suppress(PreflightError, TimeoutError):
        async with asyncio.timeout(_TIMEOUT_S):
            result = await target.exec(script, short=True, keep_bytes=_MAX_BYTES)
            return result.exit_code == 0 and {*result.text.splitlines(), ""} == at_login
    return False


async def write_file(
    target: Target, name: str, content: bytes, others: Mapping[str, str] = {}
) -> bool:
    """Replace a file in the folder of the notes, and return whether that worked."""
    return await exchange(target, name, content, others=others) is not None


async def exchange(
    target: Target,
    name: str,
    content: bytes,
    known: bytes = b"",
    others: Mapping[str, str] = {},
    journal: JournalLine | None = None,
) -> str | None:
    """Write or read a file in the notes folder, in one round trip. Return ``None`` on failure.

    - Without ``content``, return the file's text.
    - With ``content``, replace the file and return "".
    - With ``known`` too, first compare the file with that text. If another run has written
      something else, leave the file alone and return its text. A missing or empty file is always
      written.

    ``others`` are the texts of additional files, by name, which are written after ``content``.
    The ``journal`` gets its line first, whatever becomes of the file, whose ``name`` may be empty.
    """
    with suppress(PreflightError, TimeoutError):
        async with asyncio.timeout(_TIMEOUT_S):
            if target.info.runtime_kind == "posix-shell":
                script, env = _FOLDER, {"NOTE": content.decode(), "KNOWN": known.decode()}
                if journal:
                    script += f"j=$d/{journal.name} first_day={journal.first_day}\n{_APPEND}:\n"
                    env["ENTRY"] = journal.text
                if name:
                    script += f"f=$d/{name}\n{_KEEP_IF_CHANGED if known else ''}"
                    script += _WRITE if content else _READ
                for number, (other, text) in enumerate(others.items()):
                    script += f"f=$d/{other} NOTE=$NOTE_{number}\n{_WRITE}"
                    env[f"NOTE_{number}"] = text
                result = await target.exec(script, env=env, short=True, keep_bytes=_MAX_BYTES)
                return result.text if result.exit_code == 0 else None
            if target.info.runtime_kind == "windows-powershell":
                params = {
                    "name": name,
                    "text": content.decode(),
                    "known": known.decode(),
                    "others": [{"name": other, "text": others[other]} for other in others],
                    "journal": journal and journal._asdict(),
                }
                return await _call_script(target, "note", params)
    return None  # also for a device, which has no files


async def read_from(target: Target, name: str, offset: int) -> bytes:
    """Return a file in the notes folder from ``offset`` on. Raises ``PreflightError``.

    A file that does not exist is empty, and a device has no files.
    """
    if target.info.runtime_kind == "windows-powershell":
        params = {"name": name, "offset": offset, "limit": _MAX_BYTES}
        return a2b_base64(await _call_script(target, "read-from", params))
    if target.info.runtime_kind != "posix-shell":
        return b""
    script = f"""{_FOLDER}f=$d/{name}
[ -e "$f" ] || exit 0
[ -f "$f" ] || {{ echo "$f is not a file" >&2; exit 1; }}
tail -c +{offset + 1} "$f"
"""
    result = await target.exec(script, short=True, keep_bytes=_MAX_BYTES)
    if result.exit_code != 0:
        raise TargetError(result.error_text.strip() or f"cannot read {name}")
    return result.stdout


async def _call_script(target: Target, name: str, params: Mapping[str, object]) -> str:
    from importlib.resources import files  # slow to import

    text = (files("preflight.notes") / f"{name}.ps1").read_text(encoding="ascii")
    reply = await cast("ScriptTarget", target).call(Script(name=name, text=text), params)
    return str(reply.get("text", ""))
