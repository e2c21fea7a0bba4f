"""The *path notes* of a POSIX target: which URL a file came from, and which path is unfinished.

A task's own scripts read and write these notes, so they cost no round trip, and they belong to the
account that the task runs as. Each note is one line in its own file. A note that cannot be written
fails nothing. ``lib/path-note.ps1`` does the same on Windows.

The variables have a prefix, because a user's command runs in the same script.
"""

from __future__ import annotations

import hashlib
import posixpath
from shlex import quote
from typing import Literal, NamedTuple

from preflight.scripting.posix import FLUSH

# Under sudo, HOME may be another account's, which must not get folders that it cannot open. Root
# then uses its own home folder.
_FUNCTIONS = """\
pf_dir=${HOME:-/dev/null}
if [ -d "$pf_dir" ] && [ ! -O "$pf_dir" ] && [ -O ~root ]; then pf_dir=~root; fi
case ${XDG_STATE_HOME-} in /*) pf_dir=$XDG_STATE_HOME ;; *) pf_dir=$pf_dir/.local/state ;; esac
pf_dir=$pf_dir/preflight-tui/paths
pf_read() { pf_text=; [ -f "$pf_note" ] && { read -r pf_text <"$pf_note" || :; } 2>/dev/null; }
pf_has_place() {
  pf_up=$pf_dir; while [ -n "$pf_up" ] && [ ! -e "$pf_up" ]; do pf_up=${pf_up%/*}; done
  [ -d "$pf_up/" ] && [ -O "$pf_up/" ] && [ -w "$pf_up/" ]
}
pf_write() {
  pf_has_place && { [ -d "$pf_dir" ] || (umask 077; mkdir -p "$pf_dir"); } &&
    echo "$1" >"$pf_note" || :
} 2>/dev/null
pf_remove() { rm -f "$pf_note" || :; } 2>/dev/null
"""

# Sets $saved to the start of the path of each folder with a file that a download has replaced.
_FIND_SAVED = """\
pf_dir=${pf_dir%/*}/replaced
if pf_has_place; then saved=$pf_dir/; else saved=/var/tmp/preflight-replaced-; fi
"""
# A hard link needs no space, and keeps the old content because a file is replaced by renaming.
_SAVE = """
umask 077; folder=$saved$folder; copy=$folder/${path##*/}
mkdir -p "${saved%/*}" && mkdir "$folder" || exit
ln "$path" "$copy" 2>/dev/null || cp -p "$path" "$copy" || cmp -s "$path" "$copy" ||
  { rm -rf "$folder"; exit 1; }
flush "$copy" "$folder" "${saved%/*}"; printf %s "$copy"
"""
_EXPIRE = """\
for pf_old in "$saved"*; do
  [ ! -O "$pf_old" ] || [ -z "$(find "$pf_old" -prune -mtime +29)" ] || rm -rf "$pf_old" || :
done 2>/dev/null
"""


class UrlNote(NamedTuple):
    """How an inspection treats the note of the URL that a file came from.

    ``replace`` writes ``digest`` if the file exists, and has the checksum that the inspection
    expects, if any. With a new digest, it also deletes the saved files that have expired.
    """

    digest: str
    mode: Literal["read", "replace"]


def note_script(kind: Literal["url", "unfinished"], path: str) -> str:
    """Return the lines that define ``pf_read``, ``pf_write`` and ``pf_remove`` for one note.

    ``pf_read`` sets ``$pf_text``, and fails if there is no note.
    """
    name = hashlib.sha256(posixpath.normpath(path).encode(errors="replace")).hexdigest()[:32]
    script = f"{_FUNCTIONS}pf_note=$pf_dir/{kind}-{name}\n"
    if not path.startswith("/"):  # local targets of two projects start in different folders
        script += "pf_text=$(pwd -P | cksum 2>/dev/null) || :; pf_note=$pf_note-${pf_text%% *}\n"
    return script


def save_script(path: str, folder: str) -> str:
    """Return a script that keeps the file at a real path in a new folder, and prints where."""
    return f"{FLUSH}{_FUNCTIONS}{_FIND_SAVED}path={quote(path)} folder={folder}{_SAVE}"


def url_script(path: str, note: UrlNote) -> str:
    """Return the lines of ``path_script`` that report the note as ``url_digest``.

    They also report what decides about a file without a note: ``is_empty`` and ``cannot_note``.
    """
    script = f"{note_script('url', path)}pf_read || pf_has_place || add cannot_note=yes\n"
    script += '[ $kind != file ] || [ -s "$p" ] || add is_empty=yes\n'
    if note.mode == "replace":
        is_due = f'"$pf_text" != {note.digest}'
        script += f'if [ $kind = file ] && [ "$hash" = "$expected" ] && [ {is_due} ]; then\n'
        script += f"  pf_text={note.digest}; pf_write $pf_text\n{_FIND_SAVED}{_EXPIRE}fi\n"
    return script + 'add "url_digest=$pf_text"'
