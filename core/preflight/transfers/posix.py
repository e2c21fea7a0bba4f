"""Folder operations on POSIX targets, for ``sync`` and for large single files.

Each operation is one ``sh`` script. A transfer uses them in this order:

1. ``scan`` lists the destination with ``find`` and ``stat``, and ``digests`` hashes the files that
   may differ. From that, ``plan.py`` works out a :class:`Commit`.
2. ``open_staging`` creates a private folder in the destination. The transport fills it, or ``copy``
   does for sources on the target, and ``read_back`` verifies it; see ``staging.py``.
   For a few small files, ``stage_archive`` does all of that.
3. ``commit`` runs the commands of ``posix_commit.py``, up to the first that fails: it removes
   what is in the way, creates folders, gives the staged files their permissions, renames them into
   place, sets links, corrects other permissions, and deletes. ``commit_file`` renames one file.

Another account may be able to write to the destination, and so to replace a folder by a link at any
time. A script that writes therefore calls ``enter`` for a folder, which verifies where it has
arrived, and then uses only names without a slash, unless no other account can change the folders on
the way. Names travel quoted or NUL-terminated on stdin.

The scripts run with GNU, BusyBox and BSD tools, whose ``stat`` differs most.
"""

from __future__ import annotations

import hashlib
import posixpath
import re
import stat
from collections.abc import Collection, Mapping, Sequence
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
    COMMIT,
    FAST_SUM,
    FLUSH,
    FOLLOW,
    MOUNTS_IN,
    SUM,
    access_warnings,
    expect_no_lockout,
    without_errno,
)
from preflight.sources.digest_cache import TIMESTAMP_RESOLUTION_S
from preflight.system.gzip_stream import gzip_bytes
from preflight.system.threads import run_in_thread
from preflight.transfers.excludes import Excludes, Glob
from preflight.transfers.folders import (
    MAX_LISTING_BYTES,
    TOO_MANY_FILES,
    Commit,
    batches,
    unpack_listing,
)
from preflight.transfers.tree import (
    STAGING_NAME,
    Entry,
    Kind,
    Tree,
    parent_of,
)

_MAX_ARGUMENTS = 500
_LONG_REQUEST_BYTES = 16 * 1024  # a shorter script or input is not worth starting gzip
_GZIP_MAGIC = b"\x1f\x8b"
_ONLY_VANISHED = re.compile(r"(?>(find|stat): .*\./.*: No such file or directory\n)++")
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
[ -O . ] && echo own_uid=yes
[ -G . ] && echo own_gid=yes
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
            script = self._scan_script(path, tests, in_use=in_use)
            return self._parse(await self._run(script, f"cannot list {path}", in_use=in_use))

        if excludes is None:
            return await run("")
        try:
            return await run(_find_tests(excludes, only))
        except ModuleError:  # testing each folder is slow, so only a second attempt does it
            return await run(_find_tests(excludes, only, _UNREADABLE))

    def _scan_script(self, path: str, tests: str, *, in_use: bool) -> str:
        script = f"p={quote_path(path.rstrip('/') or '/')}; set -- {tests}{_SCAN}"
        if in_use:
            script = f"with_mounts=yes{MOUNTS_IN}{script}"
        return f"main() {{ {script}}}{_GZIP_OUTPUT}" if self._ctx.is_remote else script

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

    async def stage_archive(
        self, path: str, archive: bytes, expected: Mapping[str, str]
    ) -> Tree | None:
        """Create a staging folder, unpack a gzipped tar into it, and read it back, in one request.

        Return ``None`` if the folder exists already, or if anything fails. The separate steps then
        take over what has arrived, or report the cause.
        """
        names = list(expected)
        listed = " ".join(quote(f"./{name}") for name in names)
        script = f"""p={quote_path(path)}
[ ! -e "$p" ] && [ ! -L "$p" ] || exit{_OPEN_STAGING}
(enter "$p"; umask 077; unset GZIP; gzip -dc | tar -xmof -) || exit
(set --{_SCAN}) </dev/null || exit
echo ///
printf '%s\\000' {listed} | ({_digests_script(path, names, _EACH_DIGEST, flush=True)})
"""
        result = await self._exec(script, archive)
        if result.exit_code != 0:
            return None
        listing, _, hashes = result.stdout.decode("utf-8", "surrogateescape").partition("\n///\n")
        is_intact = _parse_digests(hashes, path, names) == list(expected.values())
        return self._parse(listing) if is_intact else None

    async def create_for(self, owner: str, root: str) -> None:
        """Create a missing folder for ``owner``, an argument of chown, or else leave it missing."""
        script = f"""p={quote(root)}\n{MAKE_FOLDERS}
        [ ! -d "$p" ] || exit 0
        make_folders "$p" || exit
        (enter "$p"; chown {owner} .) || {{ rmdir "$p"; exit 1; }}"""
        await self._run(script, f"cannot create {root}")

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
        groups = sorted({quote(parent_of(part.name)) for part in parts if "/" in part.name})
        lines[:0] = [f"mkdir -p {' '.join(batch)} || exit" for batch in batches(groups)]
        await self._run("\n".join([f"enter {quote(staging)}", *lines]), "cannot copy the files")

    async def commit(self, dest: Tree, steps: Commit) -> None:
        await self._commit(dest, steps, then="")

    async def commit_and_scan(
        self, dest: Tree, steps: Commit, path: str, excludes: Excludes, only: Collection[str] | None
    ) -> Tree:
        """Like :meth:`commit` and then :meth:`scan` of a folder in use, usually in one request."""
        scan = self._scan_script(path, _find_tests(excludes, only), in_use=True)
        then = f" || exit\nprintf '\\000'\n({scan}) 2>/dev/null && printf done || :"
        result = await self._commit(dest, steps, then=then)
        listing = result.stdout.partition(b"\0")[2]
        if result.truncated or not listing.endswith(b"done"):
            return await self.scan(path, excludes, only=only, in_use=True)
        return self._parse(_text_of(listing.removesuffix(b"done"), f"cannot list {path}"))

    async def _commit(self, dest: Tree, steps: Commit, *, then: str) -> ExecResult:
        """Run all steps in one script, after a survey if they change many folders."""
        from preflight.transfers import posix_commit  # a check does not need it

        self._has_gzip = dest.has_gzip
        survey = posix_commit.Survey()
        if script := posix_commit.survey_script(dest, steps):
            survey = posix_commit.parse_survey((await self._exec(script)).text)
        commands = posix_commit.commit_commands(dest, steps, survey)
        script = posix_commit.STEPS + "".join(f"{line} || exit\n" for line in commands)
        # The tools report relative names, so the error has to name their folder.
        script = f"folder=\n(trap 'printf %s \"$folder\"' EXIT{script}flush -f . || :)"
        result = await self._exec(script + then)
        try:
            expect(result, f"cannot update {result.text or dest.root}", prefer=("./",))
        except ModuleError as exc:
            if not steps.moves:
                raise
            message = f"{exc.message}; some of the new files may already be in place"
            raise ModuleError(message, exc.reason) from None
        return result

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
            relative_mode=permissions.relative_mode,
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
        return _text_of(result.stdout, error)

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
            tree.device, tree.mode, tree.uid, tree.gid = top.device, top.mode, top.uid, top.gid
            tree.own_uid = top.uid if "own_uid" in values else ""
            tree.own_gid = top.gid if "own_gid" in values else ""
        return tree


def _text_of(output: bytes, error: str) -> str:
    if output.startswith(_GZIP_MAGIC):
        output = unpack_listing(output, error)
    return output.decode("utf-8", "surrogateescape")


def _find_tests(excludes: Excludes, only: Collection[str] | None, *others: str) -> str:
    skipped = [_other_top_folders(only)] if only and len(only) <= _MAX_ARGUMENTS else []
    return _prune(excludes.portable(), *skipped, *others)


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
