"""The shell commands that carry out a :class:`Commit` on a POSIX target; see ``posix.py``.

Done folder by folder, a commit starts about ten processes in each: most of them find out which
group, ACL and label a file would inherit there. So a commit that changes many folders begins with a
:class:`Survey`. If that finds all folders *plain*, they share their commands:

- The staged files have nothing to inherit, and get their permissions in the staging folder.
- A new folder that is staged with its content (see ``small_files.py``) is renamed as a whole.
- One ``rm`` deletes in many folders, if no other account could replace any of them by a link.

An existing folder that receives files still needs its own ``mv``, since no portable tool renames
files into several folders.
"""

from __future__ import annotations

import posixpath
import stat
from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from shlex import quote
from typing import NamedTuple

from preflight.module_support.params import quote_path
from preflight.module_support.script_output import fields
from preflight.scripting.posix import ACL, TRY_CHMOD, compact, mode_for_other_group
from preflight.transfers.folders import MANY_FOLDERS, Access, Commit, batches
from preflight.transfers.links import PUT_LINKS
from preflight.transfers.tree import STAGING_NAME, TEMPORARY_NAME, Tree, folders_above, parent_of

_MAX_ARGUMENTS = 500
_MAX_ARGUMENT_CHARS = 100_000
_LINKS_AT_ONCE = 100  # that share a temporary folder and one mv

STEPS = rf"""{ACL}{TRY_CHMOD}
temporary=./{TEMPORARY_NAME}
# On a disk that refuses chmod, mkdir -m creates the folder and then fails.
make_folders() {{ mkdir -p -m "$@" 2>/dev/null || (shift; umask 077; mkdir -p "$@"); }}
remove() {{ if [ -d "$1" ] && [ ! -L "$1" ]; then rmdir "$1"; else rm -f "$1"; fi; }}
# A folder stays if a program has written to it since the listing.
remove_unless_filled() {{
  remove "$1" 2>/dev/null || [ -n "$(ls -A "$1/" 2>/dev/null)" ] || remove "$1"
}}
# remove_all TOOL FUNCTION NAME...: if the tool fails, the function handles each name that is left.
remove_all() {{
  tool=$1 each=$2; shift 2
  $tool "$@" 2>/dev/null || for name; do
    [ ! -e "$name" ] && [ ! -L "$name" ] || $each "$name" || return
  done
}}
unlock() {{ [ -L "$1" ] || chmod u+w "$1" 2>/dev/null || :; }}
# Takes the command, the mode and the names. Skips a name that has become a link since the listing.
set_mode() {{
  chmod=$1 mode=$2; shift 2
  for name; do
    [ -L "$name" ] || continue
    for name; do [ -L "$name" ] || $chmod $mode "$name" || return; done
    return
  done
  $chmod $mode "$@"
}}
move() {{ [ ! -d "$2" ] || die "$PWD/$2 has become a directory"; mv -f "$1" "$2"; }}
move_here() {{
  for part; do [ ! -d "./${{part##*/}}" ] || die "$PWD/${{part##*/}} has become a directory"; done
  mv -f "$@" .
}}
# Between file systems, mv copies, so it must not write to the final name.
move_across() {{
  move "$1" $temporary && (flush $temporary; move $temporary "$2") || {{ rm -f $temporary; false; }}
}}
# Link files into a private folder. They also stay here, in case a later step fails.
save() {{ (
  umask 077; to=$1; shift
  mkdir -p "$to" && (enter "$to") || exit
  {{ ln "$@" "$to" || cp -pP "$@" "$to"; }} 2>/dev/null && exit
  # The player may have removed some since the listing, as it does in a cache.
  for name; do
    [ ! "$name" -ef "$to/$name" ] || continue
    cp -pP "$name" "$to" || {{ [ ! -e "$name" ] && [ ! -L "$name" ]; }} || exit
  done
) }}
# Create a file here, to see which group it gets, and whether it gets an ACL or a label.
probe() {{
  [ ! -e $temporary ] && [ ! -L $temporary ] || rm -f $temporary || exit
  listing=$(umask ${{1:-077}}; set -C; true >$temporary && exec ls -ln $temporary) || exit
  set -- $listing
  bits=$1 mark=${{1#??????????}} gid=$4
  [ -n "$mark" ] || ! has_acl $temporary || mark=+
}}
# Give staged files what they would have inherited in this folder.
inherit() {{
  probe
  [ "$gid" = "$staged_gid" ] || chgrp "$gid" "$@" 2>/dev/null
  [ -z "$mark$staged_mark" ] || for part; do copy_acl $temporary "$part" 2>/dev/null; done
  rm -f $temporary
}}
"""

# Each function fails unless the folders are plain. A default ACL overrides the umask, so the probe
# reveals one even where neither ls nor getfacl can show it.
_SURVEY = compact(r"""
setgid() { if [ -g "$1" ]; then setgid=yes; else setgid=no; fi; }
probe_plain() { probe 777; rm -f $temporary; [ "$bits$mark" = ---------- ]; }
like_staging() { enter "$1"; probe_plain && [ "$gid" = "$staged_gid" ]; }
same_setgid() { for name; do setgid "$name"; [ $setgid = $staged_setgid ] || return; done; }
missing() { for name; do [ ! -e "$name" ] && [ ! -L "$name" ] || return; done; }
unmarked() {
  listing=$(ls -ldn "$@") || return
  ! printf '%s\n' "$listing" | grep -q '^[-d][-rwxsStT]\{9\}[^ ]' || return
  case $(acl_tool getfacl -cn -- "$@") in *mask::* | *default:*) return 1 ;; esac
}
""")


class Survey(NamedTuple):
    """What the target has reported about the folders of a commit.

    They are plain if neither they nor the files to replace have an ACL or a label, if a new entry
    gets the same group as in the staging folder, and if no new folder has appeared since the check.
    """

    is_plain: bool = False
    uid: str = ""  # of the account that runs the commit


def survey_script(dest: Tree, steps: Commit) -> str:
    """Return the script for :func:`parse_survey`, or nothing if the steps change few folders."""
    removals = (*steps.obstacles, *steps.removals)
    if len(set(map(parent_of, (*steps.moves, *removals)))) < MANY_FOLDERS:
        return ""
    receiving = {_nearest_folder(name, dest) for name in steps.moves}
    # Folders on one disk that have the same group and setgid bit give a new file the same group.
    samples = {
        (entry.device, entry.gid) if (entry := dest.entries.get(name)) else None: name
        for name in sorted(receiving)
    }
    probed = {*samples.values(), *(_nearest_folder(name, dest) for name in steps.whole_folders)}
    emptied = {folder for name in removals for folder in folders_above(name)}
    replaced = {name for name in steps.moves if steps.access.get(name, Access()).keeps_acl}
    lines = [
        f"enter {quote(posixpath.join(dest.root, STAGING_NAME))}",
        "setgid .; staged_setgid=$setgid; probe_plain && staged_gid=$gid",
        *(f"like_staging {quote(_real_path(name, dest))}" for name in sorted(probed)),
        f"enter {quote(dest.root)}",
        *_shared("same_setgid", _relative(sorted(receiving))),
        *_shared("missing", _relative(steps.whole_folders)),
        *_shared("unmarked", _relative(sorted({"", *receiving, *emptied, *replaced}))),
        'echo "uid=$(id -u)"',
    ]
    return STEPS + _SURVEY + "".join(f"{line} || exit\n" for line in lines)


def parse_survey(output: str) -> Survey:
    """Read the script's output. After any failure, the commit goes folder by folder."""
    uid = fields(output).get("uid", "")
    return Survey(is_plain=bool(uid), uid=uid)


class _Cursor:
    """The current folder of a script. Names are relative to the destination."""

    def __init__(self, dest: Tree) -> None:
        self._dest = dest
        self._current = ""

    def enter(self, folder: str) -> Iterator[str]:
        yield from self._enter_path(_real_path(folder, self._dest))

    def beside(self, name: str) -> Iterator[str]:
        """Enter the folder that holds an entry."""
        yield from self._enter_path(posixpath.dirname(posixpath.join(self._dest.root, name)))

    def run(self, command: str, name: str) -> Iterator[str]:
        """Run a command on an entry, from within the entry's folder."""
        yield from self.beside(name)
        yield f"{command} {_plain_name(name)}"

    def _enter_path(self, path: str) -> Iterator[str]:
        if path != self._current:
            self._current = path
            yield f'folder={quote(path)}; enter "$folder"'


def commit_commands(dest: Tree, steps: Commit, survey: Survey) -> Iterator[str]:
    """Yield the shell commands that carry out ``steps``, in the order in which they must run.

    The commands call the shell functions in ``STEPS``.
    """
    cursor = _Cursor(dest)
    whole = steps.whole_folders if survey.is_plain else {}
    # The entries that arrive with a whole folder, and their places in the staging folder.
    carried = _carried_entries(steps, whole)
    staged_files = [name for name in steps.moves if name in steps.access]

    yield f'staging={quote(posixpath.join(dest.root, STAGING_NAME))}; enter "$staging"'
    # 1. Find out which group and ACL the staged files have, and try setting their owner.
    if staged_files:
        if not survey.is_plain:
            yield "probe; staged_mark=$mark staged_gid=$gid; rm -f $temporary"
        name = staged_files[0]
        if owner := steps.access[name].owner:  # if this is not allowed, fail before any change
            yield f"chown -h {owner} {quote(steps.moves[name])}"
    # 2. Back up the files that are about to be replaced or deleted.
    for place, group in groupby(steps.saves, lambda name: f"{steps.saves[name]}/{parent_of(name)}"):
        names = list(group)
        yield from cursor.beside(names[0])
        yield from _shared(f"save {quote(posixpath.normpath(place))}", map(_plain_name, names))
    # 3. Make read-only folders removable, remove what is in the way, and create the new folders.
    for name in (*steps.obstacles, *steps.removals):
        if _is_folder(name, dest) and not dest.entries[name].mode & stat.S_IWUSR:
            yield from cursor.run("unlock", name)
    yield from _removal_commands(_in_the_way(dest, steps), "remove", dest, survey, cursor)
    yield from _mkdir_commands([n for n in steps.directories if n not in carried], steps, cursor)
    # 4. Give what is staged its permissions, and only then move it into place. Links follow.
    if survey.is_plain:
        yield from cursor.enter(STAGING_NAME)
        files = {quote(steps.moves[name]): steps.access[name] for name in staged_files}
        yield from _shared_access_commands(files)
        yield from _staged_folder_commands(carried, steps)
    else:
        for folder, names in _by_folder(staged_files).items():
            yield from cursor.enter(folder)
            for start in range(0, len(names), _MAX_ARGUMENTS):
                yield from _staged_access_commands(names[start : start + _MAX_ARGUMENTS], steps)
    for folder, names in _by_folder(whole).items():
        yield from cursor.enter(folder)
        yield from _shared("move_here", (f'"$staging"/{quote(whole[name])}' for name in names))
    moves = {name: part for name, part in steps.moves.items() if name not in carried}
    for names in _moved_together(dest, moves):
        name = names[0]
        paths = " ".join(_staged_path(each, steps) for each in names)
        if old := steps.renames.get(name):  # the old file takes the place of an upload
            yield from cursor.beside(old)
            yield f"move {_plain_name(old)} {paths}"
        if len(names) > 1:
            yield from cursor.beside(name)
            yield f"move_here {paths}"
        else:
            move = "move" if dest.device_of(parent_of(name)) == dest.device else "move_across"
            yield from cursor.run(f"{move} {paths}", name)
    yield from _link_commands(steps, cursor)
    # 5. Set the permissions of the folders, and of the files that keep their content.
    for access, names in _in_place_together(steps, carried):
        yield from cursor.beside(names[0])
        paths = " ".join(map(_plain_name, names))
        yield from _owner_commands(access, paths)
        if access.mode is not None:
            yield f"set_mode {_chmod(access)} {access.mode:04o} {paths}"
    # 6. Delete.
    yield from _removal_commands(steps.removals, "remove_unless_filled", dest, survey, cursor)
    if not steps.keep_staging:
        yield from cursor.run("rm -rf", STAGING_NAME)


def _in_the_way(dest: Tree, steps: Commit) -> list[str]:
    """Return the obstacles that no rename can replace. The other names are never missing."""
    # mv moves a file into the folder that a link leads to, even one that has just replaced a file.
    gains_folder = not set(steps.obstacles).isdisjoint(steps.directories)

    def is_renamed_over(name: str) -> bool:
        old = dest.entries[name]
        if old.kind == "link" and name in steps.moves and not gains_folder:
            original = dest.follow(name, old.link)
            return bool(original) and dest.entries[original].kind == "file"
        return old.kind == "file" and name in steps.links

    return [name for name in steps.obstacles if not is_renamed_over(name)]


def _link_commands(steps: Commit, cursor: _Cursor) -> Iterator[str]:
    if steps.links:
        yield f"{PUT_LINKS}owner={steps.link_owner} group="
    for folder, names in _by_folder(steps.links).items():
        yield from cursor.enter(folder)
        pairs = (f"{quote(steps.links[name])} {quote(posixpath.basename(name))}" for name in names)
        yield from (f"put_links . {' '.join(batch)}" for batch in batches(pairs, _LINKS_AT_ONCE))


def _carried_entries(steps: Commit, whole: Mapping[str, str]) -> dict[str, str]:
    """Map the ``whole`` folders, and the entries that arrive in them, to their staged places."""
    places = dict(whole)
    for name in sorted(steps.directories):  # parents first
        if parent := places.get(parent_of(name)):
            places[name] = f"{parent}/{posixpath.basename(name)}"
    for name, part in steps.moves.items():
        if part == f"{places.get(parent_of(name))}/{posixpath.basename(name)}":
            places[name] = part
    return places


def _mkdir_commands(names: Iterable[str], steps: Commit, cursor: _Cursor) -> Iterator[str]:
    """Create folders, parents first. Those with the same parent and mode share a command."""
    together: defaultdict[tuple[str, int | None], list[str]] = defaultdict(list)
    for name in sorted(names, key=lambda name: name.count("/")):
        together[parent_of(name), steps.access.get(name, Access()).mode].append(name)
    for (folder, mode), siblings in together.items():
        yield from cursor.enter(folder)
        command = "mkdir -p" if mode is None else f"make_folders {mode:04o}"
        yield from _shared(command, map(_plain_name, siblings))


def _staged_folder_commands(carried: Mapping[str, str], steps: Commit) -> Iterator[str]:
    """In the staging folder, make the carried folders what ``mkdir`` would have made them."""
    together: defaultdict[Access, list[str]] = defaultdict(list)
    for name, place in carried.items():
        if name not in steps.moves:
            together[steps.access.get(name, Access())].append(quote(place))
    for access, places in together.items():
        mode = _keeping_setgid(0o755 if access.mode is None else access.mode)
        for paths in _argument_lists(places):
            yield f"mkdir -p {paths}"  # a folder without small files is not staged yet
            yield from _owner_commands(access, paths)
            yield f"try_chmod {mode} {paths}"


def _keeping_setgid(mode: int) -> str:
    """Return a symbolic mode, since BusyBox clears a folder's setgid bit for an octal one."""
    letters = stat.filemode(mode & 0o777)
    rights = {"u": letters[1:4], "g": letters[4:7], "o": letters[7:]}
    granted = (f"{who}+{bits.replace('-', '')}" for who, bits in rights.items() if bits != "---")
    return ",".join(["a-rwx", *granted])


def _removal_commands(
    names: Sequence[str], function: str, dest: Tree, survey: Survey, cursor: _Cursor
) -> Iterator[str]:
    """Remove the files, and then the folders, children first. No command is recursive."""

    def is_ours(folder: str) -> bool:
        entry = dest.entries[folder] if folder else dest
        return entry.uid in ("0", survey.uid) and not entry.mode & (stat.S_IWGRP | stat.S_IWOTH)

    def is_reached_from_root(folder: str) -> bool:
        """Return whether no other account could put a link on the way to this folder."""
        return survey.is_plain and is_ours("") and all(map(is_ours, folders_above(folder)))

    files = [name for name in names if not _is_folder(name, dest)]
    folders = [name for name in names if _is_folder(name, dest)]
    folders.sort(key=lambda name: name.count("/"), reverse=True)
    for tool, entries in (("'rm -f'", files), ("rmdir", folders)):
        command, by_folder = f"remove_all {tool} {function}", _by_folder(entries)
        for is_shared, group in groupby(by_folder, is_reached_from_root):
            paths: list[str] = []
            for folder in group:
                yield from cursor.enter(folder)  # this also refuses a link of our own account
                if is_shared:
                    paths += _relative(by_folder[folder])
                else:
                    yield from _shared(command, map(_plain_name, by_folder[folder]))
            if paths:
                yield from cursor.enter("")
                yield from _shared(command, paths)


def _moved_together(dest: Tree, moves: Mapping[str, str]) -> list[list[str]]:
    """Return the names for each ``mv``. One can rename a whole group; see ``small_files.py``.

    A group's new files go separately from its replacements, which have to wait for all new files.
    """
    together: defaultdict[tuple[str, bool], list[str]] = defaultdict(list)
    for name, part in moves.items():
        group, _, staged_name = part.rpartition("/")
        is_rename = dest.device_of(parent_of(name)) == dest.device
        can_join = group and is_rename and staged_name == posixpath.basename(name)
        key = f"{group}/{parent_of(name)}/" if can_join else name
        together[key, name in dest.entries].append(name)
    return list(together.values())


def _staged_path(name: str, steps: Commit) -> str:
    return f'"$staging"/{quote(steps.moves[name])}'


def _staged_access_commands(names: Sequence[str], steps: Commit) -> Iterator[str]:
    """Give the staged files of the current folder the permissions that ``file`` would."""
    files = {_staged_path(name, steps): steps.access[name] for name in names}
    yield f"inherit {' '.join(files)}"
    replaced = {
        _plain_name(name): f"{part} {access.mode:o}" if access.is_mode_absolute else part
        for name, (part, access) in zip(names, files.items(), strict=True)
        if access.keeps_acl
    }
    if replaced:  # few folders have any ACL or label, so one test saves a process for each file
        copies = "".join(f"copy_acl {old} {part} || exit\n" for old, part in replaced.items())
        yield f'if [ -n "$mark$staged_mark" ] || has_acl {" ".join(replaced)}; then\n{copies}fi'
    yield from _shared_access_commands(files)


def _shared_access_commands(files: Mapping[str, Access]) -> Iterator[str]:
    """Let the files that get the same permissions share their commands."""
    parts_by_access: defaultdict[Access, list[str]] = defaultdict(list)
    for part, access in files.items():
        parts_by_access[access].append(part)
    for access, parts in parts_by_access.items():
        for paths in _argument_lists(parts):
            yield from _access_commands(access, paths)


def _access_commands(access: Access, parts: str) -> Iterator[str]:
    """Set the owner and then the mode, because chown clears setuid and setgid."""
    keep_owner = f"chown {access.old_owner} {parts} 2>/dev/null"
    keep_group = f"chgrp {access.old_owner.partition(':')[2]} {parts} 2>/dev/null"
    if access.old_owner:
        yield f"{keep_owner} || {keep_group} || :"
    if access.owner:
        yield f"chown -h {access.owner} {parts}"
    if access.mode is None:
        return
    chmod = _chmod(access)
    yield f"{chmod} {access.mode:04o} {parts}"
    reduced_mode, sets_group = mode_for_other_group(access.mode), ":" in access.owner
    if (
        access.keeps_acl
        and not (sets_group or access.is_mode_absolute)
        and reduced_mode != access.mode
    ):
        yield f"{keep_group} || {chmod} {reduced_mode:04o} {parts}"
    if access.special_bits:
        yield f"! {keep_owner} || {chmod} {access.special_bits | access.mode:04o} {parts}"


def _in_place_together(
    steps: Commit, carried: Container[str]
) -> Iterator[tuple[Access, list[str]]]:
    """Group the entries that are not moved, if they share a folder and get the same permissions.

    The folders keep their order, because new permissions may close a folder to this account.
    """
    in_place = (name for name in steps.access if name not in steps.moves and name not in carried)
    # The destination itself has the empty name, and is no sibling of its own entries.
    for _, siblings in groupby(in_place, lambda name: (parent_of(name), bool(name))):
        names_by_access: defaultdict[Access, list[str]] = defaultdict(list)
        for name in siblings:
            names_by_access[steps.access[name]].append(name)
        for access, names in names_by_access.items():
            for start in range(0, len(names), _MAX_ARGUMENTS):
                yield access, names[start : start + _MAX_ARGUMENTS]


def _owner_commands(access: Access, paths: str) -> Iterator[str]:
    """Set the owner of entries whose content stays, without following a link."""
    if access.owner:
        yield f"chown -h {access.owner} {paths}"
    elif access.old_owner:
        yield f"chown -h {access.old_owner} {paths} 2>/dev/null || :"


def _chmod(access: Access) -> str:
    return "try_chmod" if access.is_mode_optional else "chmod"


def _shared(command: str, words: Iterable[str]) -> Iterator[str]:
    """Yield a command as often as it takes to pass it all the quoted words."""
    return (f"{command} {arguments}" for arguments in _argument_lists(words))


def _argument_lists(words: Iterable[str]) -> Iterator[str]:
    return map(" ".join, batches(words, _MAX_ARGUMENTS, _MAX_ARGUMENT_CHARS))


def _by_folder(names: Iterable[str]) -> dict[str, list[str]]:
    folders: defaultdict[str, list[str]] = defaultdict(list)
    for name in names:
        folders[parent_of(name)].append(name)
    return folders


def _plain_name(name: str) -> str:
    return quote_path(posixpath.basename(name))


def _relative(names: Iterable[str]) -> list[str]:
    return [quote(f"./{name}") for name in names]


def _real_path(folder: str, dest: Tree) -> str:
    return posixpath.join(dest.root, folder) if folder else dest.root


def _is_folder(name: str, dest: Tree) -> bool:
    return name in dest.entries and dest.entries[name].kind == "directory"


def _nearest_folder(name: str, dest: Tree) -> str:
    """Return the closest folder above an entry that exists already."""
    return next((folder for folder in folders_above(name) if _is_folder(folder, dest)), "")
