"""Folder operations on POSIX targets, for ``sync`` and for large single files.

Each operation is one ``sh`` script. A transfer uses them in this order:

1. ``scan`` lists the destination with ``find`` and ``stat``, and ``digests`` hashes the files that
   may differ. From that, ``plan.py`` works out a :class:`Commit`.
2. ``open_staging`` creates a private folder in the destination. The transport fills it, or ``copy``
   does for sources on the target, and ``read_back`` verifies it; see ``staging.py``.
3. ``commit`` runs the commands of :func:`_commit_commands`, up to the first that fails: it removes
   what is in the way, creates folders, gives the staged files their permissions, renames them into
   place, corrects the permissions of other files, and deletes. ``commit_file`` renames one file.

Another account may be able to write to the destination, and so to replace a folder by a link at any
time. A script that writes therefore calls ``enter`` for a folder, which verifies where it has
arrived, and then uses only names without a slash. Names travel quoted or NUL-terminated on stdin.

The scripts run with GNU, BusyBox and BSD tools, whose ``stat`` differs most.
"""

from __future__ import annotations

import hashlib
import posixpath
import re
import stat
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import groupby
from shlex import quote

from preflight.errors import ModuleError
from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import ExecResult
from preflight.interfaces.transfers import Part
from preflight.module_support.params import quote_path
from preflight.module_support.paths.homes import FIND_HEIR, HEIR_NAME, MAKE_FOLDERS
from preflight.module_support.paths.inspection import GUARDED_PARENTS, SIGNATURE
from preflight.module_support.paths.permissions import Permissions
from preflight.module_support.script_output import NEED, expect, fields
from preflight.scripting.posix import (
    ACL,
    COMMIT,
    FAST_SUM,
    FLUSH,
    FOLLOW,
    MOUNTS_IN,
    SUM,
    TRY_CHMOD,
    access_warnings,
    expect_no_lockout,
    mode_for_other_group,
    without_errno,
)
from preflight.sources.digest_cache import TIMESTAMP_RESOLUTION_S
from preflight.system.gzip_stream import gzip_bytes
from preflight.system.threads import run_in_thread
from preflight.transfers.excludes import Excludes, Glob
from preflight.transfers.folders import (
    MAX_LISTING_BYTES,
    TOO_MANY_FILES,
    Access,
    Commit,
    batches,
    unpack_listing,
)
from preflight.transfers.tree import (
    STAGING_NAME,
    TEMPORARY_NAME,
    Entry,
    Kind,
    Tree,
    parent_of,
)

_MAX_ARGUMENTS = 500
_LONG_REQUEST_BYTES = 16 * 1024  # a shorter script or input is not worth starting gzip
_GZIP_MAGIC = b"\x1f\x8b"
_ONLY_VANISHED = re.compile(r"((find|stat): .*\./.*: No such file or directory\n)++")
_KINDS: dict[int, Kind] = {stat.S_IFREG: "file", stat.S_IFDIR: "directory", stat.S_IFLNK: "link"}

# enter changes to a real path, and fails if a link has taken the place of any part of it.
PROLOGUE = (
    NEED
    + FLUSH
    + r"""
unset CDPATH with_mounts; umask 022
die() { printf '%s\n' "$1" >&2; exit 1; }
enter() { cd -P "$1" || exit; [ "$PWD" = "$1" ] || die "$1 has been replaced by a link"; }
"""
)

# Each entry starts with two slashes, which no name contains. The arguments go to find.
_SCAN = (
    FIND_HEIR
    + r"""
need find stat
dir=$p
while [ -n "$dir" ] && [ ! -e "$dir" ] && [ ! -L "$dir" ]; do
  [ "$dir" != . ] || die "the working directory: Permission denied: use an absolute path"
  dir=${dir%/*}
done
[ -d "$dir/" ] || die "$dir is not a directory"
[ -x "$dir/" ] || die "$dir: Permission denied"
case ${p#"$dir"}/ in */../*) die "'..' follows a missing folder: write the path without it" ;; esac
printf 'home=%s\n' "$(cd -P "${HOME:-/}" 2>/dev/null && pwd)"
cd -P "$dir/" || exit
printf 'root=%s\n' "${PWD%/}${p#"$dir"}"
[ -w . ] && echo writable=yes
find_heir; [ -z "$heir" ] || echo "heir=$heir"
"""
    + f'[ -z "$heir" ] || echo "heir_name={HEIR_NAME}"'
    + r"""
command -v gzip >/dev/null && echo gzip=yes
date +now=%s
case $(stat -c %.9Z . 2>/dev/null) in
  *.*) option=-c format='//%f %s %u %g %d %i %.9Y %.9Z %n' ;;
  ?*) option=-c format='//%f %s %u %g %d %i %Y %Z %n' ;;
  *) option=-f format='//%Xp %z %u %g %d %i %Fm %Fc %N' ;;
esac
{ [ $option = -c ] && stat -f -c 'disk=%b %a %S %T' . ||
  df -Pk . | { read -r _; read -r _ all _ free _ && echo "disk=$all $free 1024 -"; }; } 2>/dev/null
[ "$dir" = "$p" ] || echo "device=$(stat $option %d .)"
[ "$dir" != "$p" ] || [ -z "$with_mounts" ] || mounts_in "${PWD%/}" '//mount .%s\n'
[ "$dir" != "$p" ] || LC_ALL=C find . "$@" -exec stat $option "$format" {} +
"""
)

# Runs the function main. A pipe would lose its exit status, so that leaves by descriptor 3.
_GZIP_OUTPUT = r"""
command -v gzip >/dev/null || { main; exit; }
unset GZIP
{ code=$({ { (main); echo $? >&3; } | gzip -3 >&4; } 3>&1) || exit; } 4>&1
exit "${code:-1}"
"""

# Arguments of find that list an entry without stat, which fails if the entry has just disappeared.
_NAME_ONLY = r"""-exec sh -c 'printf "//0 0 0 0 0 0 0 0 %s\n" "$@"' sh {} +"""
_UNREADABLE = (
    r"""-type d ! -exec sh -c '[ -r "$1" ] && [ -x "$1" ]' sh {} \; -prune """
    r"""-exec sh -c 'printf "//unreadable %s\n" "$1"' sh {} \;"""
)

# Another account's staging folder is not trusted, unless the file system has no owners.
_OPEN_STAGING = (
    MAKE_FOLDERS
    + r"""
need find stat xargs dd
command -v openssl >/dev/null || command -v shasum >/dev/null || need sha256sum
[ ! -L "$p" ] || rm -f "$p" || exit
if [ -d "$p" ] && [ ! -O "$p" ]; then
  mkdir "$p-$$" || exit
  [ ! -O "$p-$$" ] || rm -rf "$p" || { rmdir "$p-$$"; exit 1; }
  rmdir "$p-$$"
fi
[ -d "${p%/*}/" ] || make_folders "${p%/*}" || exit
[ -d "$p" ] || (umask 077; mkdir "$p") || exit
"""
)

_FIND_SUM = f"""
need xargs{SUM}{FAST_SUM}[ -n "$sum" ] || need sha256sum
"""
_EACH_DIGEST = "xargs -0 $sum || exit\n"

# Prints the digest of a list of digests. Any failure makes that wrong, so none has to be reported.
_JOINT_DIGEST = "xargs -0 $sum | tr -d '\\\\' | grep -o '^[0-9a-f]\\{64\\}' | $sum\n"

_STEPS = rf"""{ACL}{TRY_CHMOD}
temporary=./{TEMPORARY_NAME}
# On a disk that refuses chmod, mkdir -m creates the folder and then fails.
make_folder() {{ mkdir -p -m "$1" "$2" 2>/dev/null || (umask 077; mkdir -p "$2"); }}
remove() {{ if [ -d "$1" ] && [ ! -L "$1" ]; then rmdir "$1"; else rm -f "$1"; fi; }}
# A folder stays if a program has written to it since the listing.
remove_unless_filled() {{
  remove "$1" 2>/dev/null || [ -n "$(ls -A "$1/" 2>/dev/null)" ] || remove "$1"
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
  listing=$(umask 077; set -C; true >$temporary && exec ls -ln $temporary) || exit
  set -- $listing
  mark=${{1#??????????}} gid=$4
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


class PosixFolders:
    """Implements :class:`Folders` with ``sh``, for GNU, BusyBox and BSD tools."""

    def __init__(self, ctx: TaskContext) -> None:
        self._ctx = ctx
        self._has_gzip = False  # known after the first listing

    async def scan(
        self,
        path: str,
        excludes: Excludes | None = None,
        *,
        only: Collection[str] | None = None,
        in_use: bool = False,
    ) -> Tree:
        async def run(tests: str) -> Tree:
            script = f"p={quote_path(path.rstrip('/') or '/')}; set -- {tests}{_SCAN}"
            if in_use:
                script = f"with_mounts=yes{MOUNTS_IN}{script}"
            if self._ctx.is_remote:
                script = f"main() {{ {script}}}{_GZIP_OUTPUT}"
            return self._parse(await self._run(script, f"cannot list {path}", in_use=in_use))

        if excludes is None:
            return await run("")
        skipped = [_other_top_folders(only)] if only and len(only) <= _MAX_ARGUMENTS else []
        try:
            return await run(_prune(excludes.portable(), *skipped))
        except ModuleError:  # testing each folder is slow, so only a second attempt does it
            return await run(_prune(excludes.portable(), *skipped, _UNREADABLE))

    async def private(self, dest: Tree, names: Sequence[str]) -> set[str]:
        """Return the names that other accounts cannot read, judging by the modes in the listing."""
        if not names:
            return set()
        closed: set[str] = set()
        if not dest.mode & stat.S_IXOTH:
            closed.add("")  # the folder itself
        for name, entry in sorted(dest.entries.items()):
            needed = stat.S_IXOTH if entry.kind == "directory" else stat.S_IROTH
            if parent_of(name) in closed or not entry.mode & needed:
                closed.add(name)
        return {name for name in names if dest.nearest(name) in closed}

    async def digests(self, root: str, names: Sequence[str], *, flush: bool = False) -> list[str]:
        script = _digests_script(root, names, _EACH_DIGEST, flush=flush)
        if self._ctx.is_remote and len(names) > _MAX_ARGUMENTS:
            script = f"main() {{ {script}\n}}{_GZIP_OUTPUT}"
        digests: list[str] = []
        for batch in batches(names):
            output = await self._run(script, f"cannot hash the files in {root}", batch)
            digests += _parse_digests(output, root, batch)
        return digests

    async def read_back(self, staging: str, expected: Mapping[str, str]) -> tuple[Tree, list[str]]:
        """List the staging folder and hash its files, in one round trip.

        For several files, the target reports one digest of all their digests. Only if that is wrong
        are the single digests fetched.
        """
        names, is_single = list(expected), len(expected) == 1
        script = f"(p={quote_path(staging)}; set --{_SCAN}) </dev/null || exit\necho ///\n"
        hashing = _EACH_DIGEST if is_single else _JOINT_DIGEST
        script += _digests_script(staging, names, hashing, flush=True)
        if self._ctx.is_remote and not is_single:
            script = f"main() {{ {script}\n}}{_GZIP_OUTPUT}"
        output = await self._run(script, f"cannot hash the files in {staging}", names)
        listing, _, hashes = output.partition("\n///\n")
        staged, digests = self._parse(listing), list(expected.values())
        if is_single:
            return staged, _parse_digests(hashes, staging, names)
        lines = "".join(f"{digest}\n" for digest in digests)
        is_right = hashes.startswith(hashlib.sha256(lines.encode()).hexdigest())
        return staged, digests if is_right else await self.digests(staging, names)

    async def open_staging(self, path: str) -> Tree:
        """Create and list a private staging folder."""
        prune = r"\( ! -name . -prune -o -name . \)"
        script = f"p={quote_path(path)}; set -- {prune}{_OPEN_STAGING}{_SCAN}"
        return self._parse(await self._run(script, f"cannot write to {posixpath.dirname(path)}"))

    async def discard(self, staging: str, names: Sequence[str]) -> None:
        # An interrupted unpacker may have left read-only folders.
        remove = """rm -rf "$@" 2>/dev/null || {
          for name; do [ -L "$name" ] || chmod -R u+rwX "$name" 2>/dev/null; done; rm -rf "$@"; }"""
        script = f"enter {quote(staging)}; xargs -0 sh -c {quote(remove)} sh"
        await self._run(script, f"cannot clean {staging}", names)

    async def rename(self, staging: str, names: Mapping[str, str]) -> None:
        """Give staged files new names. This can be repeated after a lost connection."""
        moves = ((quote(old), quote(new)) for old, new in names.items())
        lines = [f"[ ! -e {old} ] || mv -f {old} {new} || exit" for old, new in moves]
        await self._run("\n".join([f"enter {quote(staging)}", *lines]), f"cannot write {staging}")

    async def copy(self, staging: str, parts: Sequence[Part]) -> None:
        """Copy without truncating, so a script that outlives its connection damages nothing."""
        lines = [f"cat {quote(part.source)} 1<>{quote(part.name)} || exit" for part in parts]
        groups = sorted({parent_of(part.name) for part in parts} - {""})
        lines[:0] = [f"mkdir -p {' '.join(batch)} || exit" for batch in batches(groups)]
        await self._run("\n".join([f"enter {quote(staging)}", *lines]), "cannot copy the files")

    async def commit(self, dest: Tree, steps: Commit) -> None:
        """Run all steps in one script."""
        script = "".join(f"{line} || exit\n" for line in _commit_commands(dest, steps))
        # The tools report relative names, so the error has to name their folder.
        script = f"folder=\n(trap 'printf %s \"$folder\"' EXIT{_STEPS}{script}flush -f . || :)"
        self._has_gzip = dest.has_gzip
        result = await self._exec(script)
        expect(result, f"cannot update {result.text or dest.root}", prefer=("./",))

    async def commit_file(self, path: str, staging: str, part: Part, mode: int | None) -> None:
        """Rename a staged file over ``path``, which keeps its owner and labels."""
        await self._commit_file(path, staging, part, mode, then=":")

    async def commit_and_sign(self, path: str, staged: Tree, part: Part, mode: int | None) -> str:
        """Also return the file's signature, or nothing if it has changed since the listing."""
        identity = staged.entries[part.name].identity
        same = f"""[ "$(stat -L -c '%i %s %.9Y' "$p")" = {quote(identity)} ]"""
        script = f'p={quote_path(path)}{SIGNATURE}! {same} || printf %s "$signature"'
        return await self._commit_file(path, staged.root, part, mode, then=script)

    async def _commit_file(
        self, path: str, staging: str, part: Part, mode: int | None, *, then: str
    ) -> str:
        octal = "" if mode is None else f"{mode:04o}"
        temporary = f"{posixpath.basename(staging)}/{part.name}"
        variables = f"P={quote(path)} T={temporary} S={part.size} M={octal}"
        with self._ctx.guarding_owner() as is_guarded:
            variables += f" GUARD={'1' if is_guarded else ''}"
            tidy = f"rmdir {quote(staging)}"
            failed = f'code=$?; {tidy} 2>/dev/null; exit "$code"'
            script = f"{PROLOGUE}{variables}\n({COMMIT}) || {{ {failed}; }}\n{tidy}"
            result = await self._ctx.exec(f"{script} || exit\n({then}) 2>/dev/null || :")
            expect_no_lockout(path, result.stderr)
        expect(result, f"cannot write {path}", prefer=("./",))
        for warning in access_warnings(path, result.stderr):
            self._ctx.warn(warning)
        return result.text

    async def follow_link(self, path: str) -> str:
        """Return the destination of a link, or else the path itself."""
        script = f'{FOLLOW}path={quote_path(path)}; follow; printf %s "$path"'
        return await self._run(script, f"cannot inspect {path}")

    async def numeric(self, permissions: Permissions) -> Permissions:
        """Return the permissions with the IDs of their owner and group."""

        async def look_up(kind: str, name: str | None, command: str) -> str | None:
            if name is None or name.isdigit():
                return name
            result = await self._ctx.exec(f"name={quote(name)}; {command}", short=True)
            if not result.text.strip().isdigit():
                raise ModuleError(f"{kind} {name} not found: create it first")
            return result.text.strip()

        gid = """{ getent group "$name" || cat /etc/group; } | while IFS=: read -r group _ id _; do
          [ "$group" != "$name" ] || echo "$id"; done"""
        return Permissions(
            mode=permissions.mode,
            owner=await look_up("user", permissions.owner, 'id -u -- "$name"'),
            group=await look_up("group", permissions.group, gid),
        )

    async def _run(
        self, script: str, error: str, names: Sequence[str] = (), *, in_use: bool = False
    ) -> str:
        stdin = "".join(f"./{name}\0" for name in names).encode("utf-8", "surrogateescape")
        result = await self._exec(script, stdin)
        errors = without_errno(result.stderr.decode(errors="replace"))
        if not (in_use and result.exit_code == 1 and _ONLY_VANISHED.fullmatch(errors)):
            expect(result, error, prefer=("./",))
        if result.truncated:
            raise ModuleError(f"{error}: {TOO_MANY_FILES}")
        output = result.stdout
        if output.startswith(_GZIP_MAGIC):
            output = unpack_listing(output, error)
        return output.decode("utf-8", "surrogateescape")

    async def _exec(self, script: str, stdin: bytes = b"") -> ExecResult:
        """Compress a long input, or a long script that has no input."""
        request = stdin or script.encode("utf-8", "surrogateescape")
        if self._has_gzip and self._ctx.is_remote and len(request) >= _LONG_REQUEST_BYTES:
            unpack = f"gzip -dc | ({script}\n)" if stdin else 'text=$(gzip -dc) && eval "$text"'
            script, stdin = (
                f"unset GZIP; {unpack}",
                await run_in_thread(lambda: gzip_bytes(request)),
            )
        return await self._ctx.exec(PROLOGUE + script, stdin=stdin, keep_bytes=MAX_LISTING_BYTES)

    def _parse(self, output: str) -> Tree:
        """Parse the output of ``_SCAN``: lines of ``key=value``, then one record for each entry."""
        head, *records = output.removesuffix("\n").split("\n//")
        values = fields(head)
        # Both bash and normpath keep two leading slashes, which would defeat path comparisons.
        root, home = (posixpath.normpath("/" + values[key].lstrip("/")) for key in ("root", "home"))
        tree = Tree(root=root, exists=bool(records), writable="writable" in values)
        tree.heir, tree.heir_name = values.get("heir", ""), values.get("heir_name", "")
        tree.device = values.get("device", "")
        tree.has_gzip = self._has_gzip = "gzip" in values
        holds_home = f"{home}/".startswith(f"{root}/")
        tree.protected = holds_home or posixpath.dirname(root) in GUARDED_PARENTS
        blocks, free, block_bytes, file_system = values.get("disk", "0 0 0 -").split(" ", 3)
        if blocks != "0" and free.isdigit():
            tree.free_bytes = int(free) * int(block_bytes)
        if file_system in ("msdos", "exfat", "cifs", "smb2"):
            tree.naming = "fat"
        elif self._ctx.target.info.family == "darwin":
            tree.naming = "caseless"
        now = tree.listed_at = int(values.get("now", "0"))
        for record in records:
            if record.startswith("unreadable "):
                tree.unreadable.add(record.removeprefix("unreadable ./"))
                continue
            if record.startswith("mount "):
                tree.mounts.add(record.removeprefix("mount .")[1:])
                continue
            bits, size, uid, gid, device, inode, mtime, ctime, name = record.split(" ", 8)
            mode, identity = int(bits, 16), f"{inode} {size} {mtime}"
            # With times in whole seconds, a file that has just changed could change again
            # unnoticed. It gets no signature, so its digest is not cached.
            seconds, _, fraction = ctime.partition(".")
            settled = fraction.strip("0") or abs(now - int(seconds)) > TIMESTAMP_RESOLUTION_S
            tree.entries[name[2:]] = Entry(
                kind=_KINDS.get(stat.S_IFMT(mode), "special file"),
                size=int(size),
                mode=stat.S_IMODE(mode),
                uid=uid,
                gid=gid,
                device=device,
                identity=identity,
                signature=f"{identity} {ctime}" if settled else "",
            )
        if records:
            top = tree.entries.pop("")
            tree.device, tree.mode, tree.uid = top.device, top.mode, top.uid
        return tree


def _digests_script(root: str, names: Sequence[str], hashing: str, *, flush: bool) -> str:
    script = _FIND_SUM + hashing
    if flush:  # while hashing; for many files, flushing the whole file system is faster
        what = quote_path(names[0]) if len(names) == 1 else "-f ."
        script = f"\n(flush {what} || flush || :) &{script}wait $!"
    return f"enter {quote(root)}{script}"


def _parse_digests(output: str, root: str, names: Sequence[str]) -> list[str]:
    digests = [line.lstrip("\\")[:64] for line in output.split("\n")[:-1]]
    if len(digests) != len(names):
        raise ModuleError(f"cannot hash the files in {root}: the output is incomplete")
    return digests


def _other_top_folders(names: Collection[str]) -> str:
    """Return the arguments of find that keep it out of the top folders, except for these."""
    globs = sorted({re.sub(r"[^A-Za-z0-9 ._-]+", "*", name) for name in names})
    tests = " ".join(f"! -iname {quote(glob)}" for glob in globs)
    return f"-type d ! -path './*/*' {tests} -prune"


def _prune(globs: Sequence[Glob], *other_folders: str) -> str:
    """Return the arguments of find that keep it out of excluded folders."""

    def any_of(*, folders_only: bool) -> str:
        tests = [
            f"-ipath {quote('./' + glob.text)}" if glob.anchored else f"-iname {quote(glob.text)}"
            for glob in globs
            if glob.folders_only == folders_only
        ]
        return rf"\( {' -o '.join(tests) or '-name .'} \)"

    # The staged files are listed, since they need no more space.
    staging = f"./{STAGING_NAME}"
    entered = f"-name . -o -path {staging}"
    folders = " -o ".join([rf"-type d {any_of(folders_only=True)} -prune", *other_folders])
    return (
        rf"! -name . ! -path '{staging}*' {any_of(folders_only=False)} -prune {_NAME_ONLY} -o "
        rf"\( {entered} -o -path '{staging}*' -prune -o {folders} -o ! -name . \)"
    )


def _commit_commands(dest: Tree, steps: Commit) -> Iterator[str]:
    """Yield the shell commands that carry out ``steps``, in the order in which they must run.

    The commands call the shell functions in ``_STEPS``. Each works on plain names in the current
    folder, so ``enter`` comes first whenever the folder differs from that of the previous command.
    """
    staging = posixpath.join(dest.root, STAGING_NAME)
    current = ""

    def enter(name: str) -> Iterator[str]:
        nonlocal current
        folder = posixpath.dirname(posixpath.join(dest.root, name))
        if folder != current:
            current = folder
            yield f'folder={quote(folder)}; enter "$folder"'

    def in_folder(command: str, name: str) -> Iterator[str]:
        yield from enter(name)
        yield f"{command} {quote_path(posixpath.basename(name))}"

    yield f'staging={quote(staging)}; enter "$staging"'
    # 1. Find out which group and ACL the staged files have, and try setting their owner.
    folders: defaultdict[str, list[str]] = defaultdict(list)
    for name in steps.moves:
        if name in steps.access:
            folders[parent_of(name)].append(name)
    if folders:
        yield "probe; staged_mark=$mark staged_gid=$gid; rm -f $temporary"
        name = next(iter(folders.values()))[0]
        if owner := steps.access[name].owner:  # if this is not allowed, fail before any change
            yield f"chown -h {owner} {quote(steps.moves[name])}"
    # 2. Back up the files that are about to be replaced or deleted.
    for place, group in groupby(steps.saves, lambda name: f"{steps.saves[name]}/{parent_of(name)}"):
        names, into = list(group), quote(posixpath.normpath(place))
        yield from enter(names[0])
        paths = [quote_path(posixpath.basename(name)) for name in names]
        for start in range(0, len(paths), _MAX_ARGUMENTS):
            yield f"save {into} {' '.join(paths[start : start + _MAX_ARGUMENTS])}"
    # 3. Make read-only folders removable, remove what is in the way, and create the new folders.
    for name in (*steps.obstacles, *steps.removals):
        entry = dest.entries.get(name)
        if entry and entry.kind == "directory" and not entry.mode & stat.S_IWUSR:
            yield from in_folder("unlock", name)
    for name in steps.obstacles:
        yield from in_folder("remove", name)
    for name in steps.directories:
        mode = steps.access.get(name, Access()).mode
        yield from in_folder("mkdir -p" if mode is None else f"make_folder {mode:04o}", name)
    # 4. Give the staged files their permissions, and only then move them into place.
    for names in folders.values():
        yield from enter(names[0])
        for start in range(0, len(names), _MAX_ARGUMENTS):
            yield from _staged_access_commands(names[start : start + _MAX_ARGUMENTS], steps)
    for names in _moved_together(dest, steps):
        name = names[0]
        paths = " ".join(_staged_path(each, steps) for each in names)
        if old := steps.renames.get(name):  # the old file takes the place of an upload
            yield from enter(old)
            yield f"move {quote_path(posixpath.basename(old))} {paths}"
        if len(names) > 1:
            yield from enter(name)
            yield f"move_here {paths}"
        else:
            move = "move" if _device(parent_of(name), dest) == dest.device else "move_across"
            yield from in_folder(f"{move} {paths}", name)
    # 5. Set the permissions of the folders, and of the files that keep their content.
    for access, names in _in_place_together(steps):
        yield from enter(names[0])
        paths = " ".join(quote_path(posixpath.basename(name)) for name in names)
        yield from _access_commands_in_place(access, paths)
    # 6. Delete.
    for name in steps.removals:
        yield from in_folder("remove_unless_filled", name)
    if not steps.keep_staging:
        yield from in_folder("rm -rf", STAGING_NAME)


def _moved_together(dest: Tree, steps: Commit) -> list[list[str]]:
    """Return the names for each ``mv``. One can rename a whole group; see ``small_files.py``.

    A group's new files go separately from its replacements, which have to wait for all new files.
    """
    together: defaultdict[tuple[str, bool], list[str]] = defaultdict(list)
    for name, part in steps.moves.items():
        group, _, staged_name = part.rpartition("/")
        is_rename = _device(parent_of(name), dest) == dest.device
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
        quote_path(posixpath.basename(name)): part
        for name, (part, access) in zip(names, files.items(), strict=True)
        if access.keeps_acl
    }
    if replaced:  # few folders have any ACL or label, so one test saves a process for each file
        copies = "".join(f"copy_acl {old} {part} || exit\n" for old, part in replaced.items())
        yield f'if [ -n "$mark$staged_mark" ] || has_acl {" ".join(replaced)}; then\n{copies}fi'
    # Files that get the same permissions share their commands.
    parts_by_access: defaultdict[Access, list[str]] = defaultdict(list)
    for part, access in files.items():
        parts_by_access[access].append(part)
    for access, parts in parts_by_access.items():
        yield from _access_commands(access, " ".join(parts))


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
    if access.keeps_acl and not sets_group and reduced_mode != access.mode:
        yield f"{keep_group} || {chmod} {reduced_mode:04o} {parts}"
    if access.special_bits:
        yield f"! {keep_owner} || {chmod} {access.special_bits | access.mode:04o} {parts}"


def _in_place_together(steps: Commit) -> Iterator[tuple[Access, list[str]]]:
    """Group the entries that are not moved, if they share a folder and get the same permissions.

    The folders keep their order, because new permissions may close a folder to this account.
    """
    in_place = (name for name in steps.access if name not in steps.moves)
    # The destination itself has the empty name, and is no sibling of its own entries.
    for _, siblings in groupby(in_place, lambda name: (parent_of(name), bool(name))):
        names_by_access: defaultdict[Access, list[str]] = defaultdict(list)
        for name in siblings:
            names_by_access[steps.access[name]].append(name)
        for access, names in names_by_access.items():
            for start in range(0, len(names), _MAX_ARGUMENTS):
                yield access, names[start : start + _MAX_ARGUMENTS]


def _access_commands_in_place(access: Access, paths: str) -> Iterator[str]:
    """Set the owner and mode of entries in the destination, without following a link."""
    if access.owner:
        yield f"chown -h {access.owner} {paths}"
    elif access.old_owner:
        yield f"chown -h {access.old_owner} {paths} 2>/dev/null || :"
    if access.mode is not None:
        yield f"set_mode {_chmod(access)} {access.mode:04o} {paths}"


def _chmod(access: Access) -> str:
    return "try_chmod" if access.is_mode_optional else "chmod"


def _device(folder: str, dest: Tree) -> str:
    folder = dest.nearest(folder)
    return dest.entries[folder].device if folder else dest.device
