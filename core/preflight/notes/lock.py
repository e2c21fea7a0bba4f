"""The files of a machine's lock, and the steps that read and write them.

There is one lock for each project name and host name. It is kept in the login's folder of notes,
and in the shared folder if the run uses that. ``run/target/machine_lock.py`` decides what an apply
does about it. A folder has two kinds of files for a lock, each with one line:

- An *entry* says that an apply holds the lock. Its name has the pid and the start time of a process
  that ends with the apply's connection. It counts only while that process runs, so nothing has to
  be unlocked after a kill or a reboot, and a task's processes have nothing to inherit.
- The *stamp* says which apply took the lock last. It begins with a *mark*, which changes whenever
  the lock is taken or released. An apply that finds a new mark knows that another has been there.

An apply first writes its entry, and only then looks for others. Of two that come at the same time,
at least one therefore finds the other, and removes its own entry again.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Collection, Iterable
from contextlib import suppress
from datetime import datetime
from typing import Annotated, Literal, NamedTuple

import msgspec

from preflight.interfaces.target import Target
from preflight.notes.storage import (
    JournalLine,
    call_after_journal,
    is_plausible,
    name_digest,
    run_in_folders,
)
from preflight.scripting.posix import compact

Verb = Literal["look", "take", "pass", "join", "release"]
"""``pass`` takes the lock even if another apply holds it. ``join`` also leaves the stamp alone."""

ENDED = "-ended"
"""The mark of a released lock is its holder's token, followed by this."""

_MARK_CHARACTERS = frozenset("0123456789abcdefghijklmnopqrstuvwxyz-")
_TIMEOUT_S = 60.0

# Only built-in commands run, except to create the folder and to remove a file. An entry that is
# still empty belongs to an apply that has yet to look for others, and will then find ours.
# lock.ps1 does the same on Windows.
_SCRIPT = compact(r"""
holder=$HOLDER
identify() {
  start=
  if [ -d /proc/self ]; then
    read -r stat <"/proc/$1/stat" || return
    set -- ${stat##*) }
    read -r start </proc/sys/kernel/random/boot_id
    [ "$1" != Z ] && start=$start-${20}
  else
    start=$(LC_ALL=C TZ=UTC ps -o lstart= -p "$1" | tr -cd A-Za-z0-9) && [ -n "$start" ]
  fi
}
enter() {
  p=$d; while [ ! -e "$p/" ]; do p=${p%/*}; done
  [ -O "$p/" ] && identify "$pid" && { [ -d "$d" ] || mkdir -p "$d"; } || return
  printf 'held %s\n' "$holder" >"$f.$token.$pid.$start.json"
}
leave() { set -- "$f.$token".*.json; [ ! -e "$1" ] || rm -f "$@"; }
umask 077
f=$d/$name has_entered= is_held= mark= stamp=
case $verb in take | pass | join) enter 2>/dev/null && has_entered=yes ;; esac
for file in "$f".*.json; do
  owner=${file#"$f".}; owner=${owner%.json}; process=${owner#*.}
  [ -f "$file" ] && [ "${owner%%.*}" != "$token" ] || continue
  if ! identify "${process%%.*}" || [ "$start" != "${process#*.}" ]; then rm -f "$file"
  elif read -r line <"$file"; then printf '%s\n' "$line"; is_held=yes
  fi
done 2>/dev/null
[ ! -f "$f.json" ] || read -r mark stamp <"$f.json"
case $mark in *[!0123456789abcdefghijklmnopqrstuvwxyz-]*) mark= ;; esac
# Without colleagues, a login may not have read the shared stamp, and its home has the same news.
is_free=
if [ -n "$pf_seen" ] && [ "$pf_uid" != 0 ] && set -- "$pf_top"/account-* && [ $# = 1 ]; then
  is_free=yes
else
  [ -z "$mark" ] || printf 'stamp %s %s\n' "$mark" "$stamp"
  case " $known  " in *" $mark "*) is_free=yes ;; esac
fi
[ "$verb$is_held" != takeyes ] || is_free=
case $verb in
  look) ;;
  release)
    [ "$mark" != "$token" ] || printf '%s %s\n' "$token-ended" "$stamp" >"$f.json"
    leave
    ;;
  *)
    if [ -z "$is_free" ]; then
      leave; echo refused
    elif [ -n "$has_entered" ]; then
      [ "$verb" = join ] || printf '%s %s\n' "$token" "$holder" >"$f.json"
      echo taken
    fi
    ;;
esac
:
""")


class Holder(msgspec.Struct, frozen=True, kw_only=True):
    """An apply that holds a lock, or has held it. A file format."""

    project: str
    token: str  # new for each login
    run: str
    user: str
    playbook: str
    since: Annotated[datetime, msgspec.Meta(tz=True)]
    passes: bool = False  # it waits for nobody, like an emergency notice
    in_waves: bool = False

    def __str__(self) -> str:
        return f"{self.user or 'somebody'}'s apply of {self.playbook} (run {self.run})"


class LockState(msgspec.Struct):
    """What a login or a step has found, in all folders together."""

    holders: list[Holder] = []  # other than the asker; those from a login may have ended
    stamps: dict[str, Holder | None] = {}  # by mark; a damaged stamp has no holder
    is_taken: bool = False  # by this step, in at least one folder
    is_refused: bool = False  # in at least one folder

    @classmethod
    def parse(cls, lines: Iterable[str], project: str) -> LockState:
        """Read the output of a step, or ``Account.locks``, which has the locks of all projects."""
        state = cls()
        for line in lines:
            word, _, text = line.strip().removeprefix("stamp ").partition(" ")
            holder = _decode(text)
            if line.strip() in ("taken", "refused"):
                state.is_taken |= word == "taken"
                state.is_refused |= word == "refused"
            elif holder and holder.project != project:
                continue
            elif word == "held":
                state.holders += [holder] if holder else []
            elif word and _MARK_CHARACTERS.issuperset(word):
                state.stamps[word] = holder
        return state


class Step(NamedTuple):
    """The arguments of the lock's script."""

    name: str
    verb: Verb
    token: str
    pid: str
    known: str
    holder: str


def step(host: str, holder: Holder, verb: Verb, known: Collection[str] = (), pid: int = 0) -> Step:
    """Return a step for ``holder``, whose process is ``pid``.

    It takes the lock only if the stamp is missing, or has one of the ``known`` marks.
    """
    name = f"lock-{name_digest([host])}-{name_digest([holder.project])}"
    text = json.dumps(msgspec.to_builtins(holder), separators=(",", ":"))  # in ASCII
    return Step(name, verb, holder.token, str(pid), " ".join(sorted(known)), text)


async def perform(
    target: Target, project: str, lock_step: Step, journal: JournalLine | None = None
) -> LockState:
    """Add a line to the journal, and run a step. Raises ``PreflightError`` or ``TimeoutError``."""
    params = lock_step._asdict()
    async with asyncio.timeout(_TIMEOUT_S):
        if target.info.runtime_kind == "windows-powershell":
            output = await call_after_journal(target, "lock", params, journal)
        else:
            env = {"HOLDER": params.pop("holder")}
            settings = " ".join(f"{key}='{value}'" for key, value in params.items())
            output = await run_in_folders(target, f"{settings}\n{_SCRIPT}", env, journal)
    return LockState.parse(output.splitlines(), project)


def _decode(text: str) -> Holder | None:
    with suppress(msgspec.DecodeError, UnicodeError):
        holder = msgspec.json.decode(text, type=Holder)
        if is_plausible(holder.since):
            return holder
    return None
