"""Inspect a path on a POSIX target with one script."""

from __future__ import annotations

import posixpath
import re
import shlex
from collections.abc import Iterator
from stat import S_ISGID

import msgspec

from preflight.errors import ModuleError, TargetError
from preflight.events.masking.excerpts import excerpt_of_end
from preflight.interfaces.effects import CHANGES_ANYTHING, ENVIRONMENT_FILE, Touch
from preflight.interfaces.module import Args, TaskContext
from preflight.interfaces.resources import Resource, name_resource, path_resource
from preflight.interfaces.target import SHARES_SHELL, ExecResult
from preflight.module_support.params import quote_path
from preflight.module_support.paths.homes import FIND_HEIR, HEIR_NAME
from preflight.module_support.script_output import assign, error_summary, fields, padded
from preflight.redaction import is_private_mode
from preflight.scripting.posix import (
    FAST_SUM,
    FIND_HASH,
    FOLLOW,
    IS_MISSING,
    STAT_AND_SIZE,
    SUM,
    compact,
)
from preflight.warnings import NamedWarning, Warn

MAX_SHOWN_BYTES = 64 * 1024
"""The size above which a file is not fetched for a diff."""

ANY = "any"
"""Used instead of an expected hash to fetch a small file whatever it contains."""

# The direct children of these are never removed: an empty variable easily produces such a path.
GUARDED_PARENTS = ("/", "/usr", "/home", "/Users", "/System", "/Library", "/private", "/var")

GUARDED = 3
"""The exit code of a script that refuses to remove a protected path."""

PROTECTED = "resolves to a protected directory, which is never removed"

NO_NAME = 4
"""The exit code of a script that cannot find a user or group; stderr names it."""

_VOLATILE = ("/run/", "/var/run/", "/var/lock/", "/dev/shm/")
_SET_DNS = (
    "for NetworkManager, set the input dns of preflight/linux-network; for systemd-resolved, "
    "write DNS= under [Resolve] in /etc/systemd/resolved.conf.d/dns.conf and restart that service"
)

_HIDDEN = 5  # the exit code of a script that cannot tell whether its path exists

# Each write would become a network packet, so the report is collected and printed once.
_REPORT = f"""{IS_MISSING}{FOLLOW}\
LC_ALL=C; export LC_ALL
report= hash=
add() {{ report="$report$1
"; }}
hidden() {{ printf "%s\\n" "$1" >&2; exit {_HIDDEN}; }}
"""
# Ancestors are reported by their number of levels above $p.
_KIND = compact(r"""
# Only a read-only file system or chattr +i stops root from writing.
unwritable() { add "unwritable_parent=$1"; [ "$(id -u)" != 0 ] || add read_only=yes; }
if [ -d "$p" ]; then kind=directory
elif [ -f "$p" ]; then kind=file
elif [ -e "$p" ]; then kind=other
else kind=missing
fi
[ -L "$p" ] && add link=yes
add "kind=$kind"
if [ $kind = missing ]; then
  dir=$p levels=0
  while [ -n "$dir" ] && [ "$dir" != . ] && [ ! -e "$dir" ] && [ ! -L "$dir" ]; do
    dir=${dir%/*} levels=$((levels + 1))
  done
  [ $levels -le 1 ] || add missing_parents=yes
  if [ $levels = 0 ]; then  # a link, which exists even if its destination is hidden
    is_missing "$p" || add unreadable=yes
  elif [ "$dir" = . ] || [ -d "$dir/" ] && [ ! -x "$dir/" ]; then
    hidden "${dir:-/}: Permission denied"
  elif [ $levels != 1 ] || [ ! -d "$dir/" ]; then  # the usual case needs no process
    is_missing "$p" || hidden "$cause"
  fi
  if [ -L "$dir" ] && [ ! -e "$dir" ]; then
    path=$dir
    [ $levels = 0 ] && follow || add "dangling_link=$levels"
  elif [ -n "$dir" ] && [ "$dir" != . ] && [ ! -d "$dir" ]; then
    add "non_directory=$levels"
  else
    [ -w "${dir:-/}" ] || unwritable $levels
    [ ! -g "$dir/" ] || add in_setgid_folder=yes
  fi
else
  dir=${p%/*}
  [ -w "${dir:-/}" ] || unwritable 1
fi
""")
_STAT = compact(f"""{STAT_AND_SIZE}
if [ "$kind" != missing ] && {{ [ -n "$stat" ] || [ "$hash" != "$expected" ]; }}; then
  read_stat "$p"
  add "stat=$stat"
  # Owning / implies root, and testing that starts no process.
  if ! {{ [ -O "$p" ] || [ -O / ] || [ "$(id -u)" = 0 ]; }}; then
    add cannot_chmod=yes
    path=$p; follow
    case $(ls -ld "${{path%/*}}/") in d????w* | d???????w*) add in_shared_folder=yes ;; esac
  fi
fi
""")
_PRIVATE_FOLDER = compact(r"""
path=$p; follow; dir=${path%/*}
while [ ! -d "$dir/" ] && [ "$dir" != "${dir%/*}" ]; do dir=${dir%/*}; done
dir=$(cd -P "$dir/" 2>/dev/null && pwd) || dir=
while [ -n "$dir" ]; do
  case $(ls -ld "$dir") in d????????[-T]*) add in_private_folder=yes; break ;; esac
  dir=${dir%/*}
done
""")
_HASH = f"""
if [ "$kind" != file ]; then :
elif [ ! -r "$p" ]; then hash=; add unreadable=yes
else{FIND_HASH}\
  [ "$expected" = any ] || [ -n "$hash" ] || [ -z "$sum" ] || hash=$($sum <"$p")
  hash=${{hash%% *}}
  add "sha256=$hash"
fi
"""
# The shell reads a short file faster than cat starts. Because the shell drops NUL bytes, the text
# counts only if it has the file's size. Only a built-in printf may get the text, because other
# accounts can read a program's arguments.
_CONTENT = compact(r"""
print_short_file() {
  [ "${stat_size:-0}" -gt 0 ] && [ "$stat_size" -le 2048 ] || return
  unset line text; line= text=
  while IFS= read -r line && [ "${#text}" -le "$stat_size" ]; do text="$text$line
"; done <"$p"
  text=$text$line
  [ "${#text}" = "$stat_size" ] && PATH=/dev/null printf %s "$text"
} 2>/dev/null
if [ "$kind" = file ] && [ -r "$p" ] && [ "$hash" != "$expected" ] &&
  [ "${stat_size:-$(wc -c <"$p")}" -le "$max_bytes" ]; then
  printf '%scontent:
' "$report"
  report=
  print_short_file || cat <"$p" || exit 1
fi
""")
# The report is empty if it has been printed with the content of a small file.
_LARGE_FILE = r"""
if [ "$kind" = file ] && [ -r "$p" ] && [ -n "$report" ]; then
  size=${stat_size:-$(wc -c <"$p")}
  add "size=${size##* }"
  [ -z "$sum" ] || [ "$size" -gt "$max_hashed_bytes" ] || hash=$($sum <"$p")
  add "sha256=${hash%% *}"
fi
"""
# Sets $signature, which changes with the file $p. With timestamps in whole seconds, a file that has
# just been written could change again unnoticed, so it has none.
SIGNATURE = r"""
signature=$({ stat -L -c '%i %s %Y %Z %.9Z' "$p" ||
  stat -L -f'%i %z %m %c %Fc' "$p"; } 2>/dev/null)
case $signature in
  '' | *.*[1-9]*) ;;
  *) ctime=${signature% *}; [ $(($(date +%s) - ${ctime##* })) -gt 2 ] || signature= ;;
esac
"""
# Sets $hash if the file still has the signature that it had when it was last read. Otherwise,
# a file of more than 4 MiB (8192 blocks) is worth the start of the faster tool.
_KNOWN_HASH = f"""{SIGNATURE}add "signature=$signature"
[ -z "$signature" ] || [ "$signature" != "$1" ] || hash=$2
if [ -z "$hash" ] && [ -n "$(find -L "$p" -size +8192 2>/dev/null)" ]; then{FAST_SUM}fi
"""
_STAGING_FOLDERS = r"""
path=$p; follow; names=
for dir in "${path%/*}"/.preflight-partial-*; do
  [ ! -d "$dir" ] || [ ! -w "$dir" ] || [ ! -w "${path%/*}/" ] || names="$names/${dir##*/}"
done
add "staging_folders=${names#/}"
"""
# Asks the nearest folder that exists, and only if the file is to be written.
_FREE_SPACE = r"""
if [ "$hash" != "$expected" ]; then
  path=$p; follow; dir=$path
  while [ -n "$dir" ] && [ "$dir" != . ] && [ ! -d "$dir" ]; do dir=${dir%/*}; done
  add "free_kib=$(df -Pk "$dir/" 2>/dev/null |
    { read -r _; read -r _ all _ free _ && [ "$all" -gt 0 ] && echo "$free"; } 2>/dev/null)"
fi
"""
# This comes last because it changes the working directory. Two slashes follow the last folder that
# exists.
_REAL_PATH = (
    FIND_HEIR
    + r"""
path=$p; follow; dir=$path
while [ -n "$dir" ] && [ "$dir" != . ] && [ ! -d "$dir" ]; do dir=${dir%/*}; done
if cd -P "$dir/" 2>/dev/null; then
  path=$PWD/${path#"$dir"}
  [ $kind != missing ] || { find_heir; add "heir=$heir"; }
fi
"""
    + f'[ $kind != missing ] || [ -z "$heir" ] || add "heir_name={HEIR_NAME}"'
    + r"""
printf "%s\000%s" "$report" "$path"
"""
)


class PathState(msgspec.Struct, frozen=True, kw_only=True):
    """The state of a path, with symbolic links followed."""

    kind: str = "missing"  # or file, directory, other
    link: bool = False
    real_path: str = ""
    resources: tuple[Resource, ...] = ()
    mode: int = -1
    owner: str = ""
    group: str = ""
    uid: str = ""
    gid: str = ""
    rights: dict[str, tuple[int, int]] = {}  # on Windows: allowed and denied, by account
    private: bool = False  # ordinary users cannot read it
    in_private_folder: bool = False  # they cannot enter a folder above it; only if asked for
    in_shared_folder: bool = False  # not only its folder's owner may write; only if ``is_foreign``
    unreadable: bool = False  # also for a link whose destination may or may not exist
    sha256: str = ""  # empty if the target has no hashing tool
    signature: str = ""  # changes with the content; only for large files
    url_digest: str = ""  # of the URL that it was downloaded from; only if asked for, and known
    is_empty: bool = False  # only if the URL is asked for
    cannot_note: bool = False  # the account has no place to note the URL; likewise
    size: int | None = None
    content: bytes | None = None  # only for a small file without the expected hash
    staging_folders: tuple[str, ...] = ()  # the names of unfinished transfers in its real folder
    free_bytes: int | None = None  # on its disk; only if asked for, and the content differs
    missing_parents: bool = False
    new_folder_mode: int = 0o755  # what mkdir would give a missing path; only if asked for
    heir: str = ""  # of a missing path; see the module homes
    heir_name: str = ""
    dangling_link: str = ""  # the path or an ancestor
    non_directory: str = ""  # an ancestor
    unwritable_parent: str = ""
    read_only: bool = False  # not even root can write to that parent
    cannot_chmod: bool = False
    is_foreign: bool = False  # the same, whatever earlier tasks of a dry run would change
    cannot_chown: bool = False
    becomes_executable: bool = False  # as its source is; the file module decides that
    is_held_back: bool = False  # it also decides this: its source is an older version

    @property
    def exists(self) -> bool:
        """Whether anything exists at the path, even a dangling link."""
        return self.kind != "missing" or self.link

    @property
    def footprint_of_creation(self) -> Touch:
        """What creating the path changes: just one name, if it is new and its folder exists."""
        if self.exists or self.missing_parents:
            return CHANGES_ANYTHING
        if ENVIRONMENT_FILE in self.resources:  # later checks need a shell with its variables
            return CHANGES_ANYTHING
        return Touch("writes", name_resource(self.real_path.rpartition("/")[2]))


def path_script(
    path: str,
    ctx: TaskContext,
    *,
    sha256: str | None = None,
    stat: bool = True,
    guard: str = "",
    known: tuple[str, str] | None = None,
    staging_folders: bool = False,
    free_space: bool = False,
    private_folder: bool = False,
    new_folder_mode: bool = False,
    isolated: bool = False,
    after_hash: str = "",
    max_hashed_bytes: int = 0,
) -> str:
    """Return the script that inspects ``path``, and its content if ``sha256`` is expected.

    Without ``stat``, the mode and owner are read only if the content differs, which saves a process
    on the target. ``guard`` runs first, and may exit with ``GUARDED`` or ``NO_NAME``; set
    ``isolated`` if it reads the working directory. ``known`` is a remembered signature and digest.
    ``after_hash`` can read ``$kind`` and ``$hash``, and ``add`` to the report. With ``ANY`` and
    ``max_hashed_bytes``, a file that is too large to be shown is reported with its size, and up to
    that size with its hash.
    """
    variables = assign(expected=sha256, max_bytes=MAX_SHOWN_BYTES, stat=stat)
    header = SHARES_SHELL if path.startswith("/") and not isolated else ""
    lines = [header + guard, f"p={quote_path(path)} {variables}", _REPORT]
    if sha256 or known is not None:
        lines.append(SUM)
    if known is not None:
        lines.append(f'set -- {shlex.join(known)}\nif [ -f "$p" ]; then{_KNOWN_HASH}fi')
    if staging_folders:
        lines.append(_STAGING_FOLDERS)
    if ctx.unapplied:  # an earlier task of this dry run may grant the missing access
        lines.append("add assume_access=yes")
    if private_folder:
        lines.append(_PRIVATE_FOLDER)
    lines.append(_KIND)
    if new_folder_mode:
        lines.append('[ $kind != missing ] || add "umask=$(umask)"')
    if sha256:
        lines += [_HASH + after_hash, _STAT, _CONTENT]
        if max_hashed_bytes:
            lines.append(f"max_hashed_bytes={max_hashed_bytes}{_LARGE_FILE}")
    else:
        lines += filter(None, [after_hash, _STAT if stat else ""])
    if free_space:
        lines.append(_FREE_SPACE)
    return "\n".join([*lines, _REAL_PATH])


def digest_script(path: str) -> str:
    """Return a script that prints a file's SHA-256 first, and starts no process but the tool."""
    return f'{SUM}\n[ -n "$sum" ] && exec $sum <{quote_path(path)}'


def parse_path(path: str, result: ExecResult) -> PathState:
    """Parse the output of :func:`path_script`. Raises unless it is known if the path exists."""
    if result.exit_code == _HIDDEN:
        raise TargetError(f"cannot inspect {path}: {error_summary(result)}")
    if result.exit_code == GUARDED:
        raise ModuleError(f"{path} {PROTECTED}", obstacle=path)
    if result.exit_code == NO_NAME:
        raise ModuleError(f"{path}: {result.error_text}: create it first")
    if result.exit_code != 0:
        raise ModuleError(
            f"cannot inspect {path}: {excerpt_of_end(result.error_text.strip(), 200)}"
        )
    output, _, trailer = result.stdout.rpartition(b"\0")
    real_path = trailer.decode(errors="replace")
    head, has_content, content = output.partition(b"content:\n")
    values = fields(head.decode(errors="replace"))
    mode, uid, gid, owner, group = padded(values.get("stat", "").split(":"), 5)
    check_access = "assume_access" not in values
    size, free_kib = values.get("size", ""), values.get("free_kib", "")
    inherited_bits = S_ISGID if "in_setgid_folder" in values else 0

    def ancestor(key: str) -> str:
        if key not in values:
            return ""
        return path.rsplit("/", int(values[key]))[0] or "/"

    return PathState(
        kind=values.get("kind", "missing"),
        link="link" in values,
        real_path=real_path,
        resources=(path_resource(path), path_resource(real_path)),
        mode=int(mode, 8) if mode else -1,
        owner=owner,
        group=group,
        uid=uid,
        gid=gid,
        private="stat" in values and is_private_mode(int(mode or "0", 8)),
        in_private_folder="in_private_folder" in values,
        in_shared_folder="in_shared_folder" in values,
        unreadable="unreadable" in values,
        sha256=values.get("sha256", ""),
        signature=values.get("signature", ""),
        url_digest=values.get("url_digest", ""),
        is_empty="is_empty" in values,
        cannot_note="cannot_note" in values,
        size=int(size) if size.isdigit() else None,
        content=content if has_content else None,
        staging_folders=tuple(values.get("staging_folders", "").split("/")),
        free_bytes=int(free_kib) * 1024 if free_kib.isdigit() else None,
        missing_parents="missing_parents" in values,
        new_folder_mode=0o777 & ~int(values.get("umask", "022"), 8) | inherited_bits,
        heir=values.get("heir", ""),
        heir_name=values.get("heir_name", ""),
        dangling_link=ancestor("dangling_link"),
        non_directory=ancestor("non_directory"),
        unwritable_parent=ancestor("unwritable_parent") if check_access else "",
        read_only="read_only" in values,
        cannot_chmod=check_access and "cannot_chmod" in values,
        is_foreign="cannot_chmod" in values,
        cannot_chown="cannot_chown" in values,
    )


async def read_path(path: str, ctx: TaskContext) -> PathState:
    """Inspect a path, including the content of a small file."""
    script = path_script(path, ctx, sha256=ANY)
    return parse_path(path, await ctx.exec(script, short=True))


def expect_file(path: str, state: PathState, *, if_folder: str = "specify a file") -> None:
    """Raise unless the path is a readable file, or one could be created there."""
    problem = ""
    if state.kind == "directory":
        problem = f"is a directory: {if_folder}"
    elif state.kind == "other":
        problem = "is neither a file nor a directory: choose another path"
    elif state.unreadable:
        problem = "is not readable: set become, or log in as another user"
    if problem:
        raise ModuleError(f"{path} {problem}", obstacle=path)
    expect_creatable(path, state)


def expect_creatable(path: str, state: PathState) -> None:
    """Raise if a dangling link or a file prevents creating the path."""
    if state.dangling_link:
        raise dangling_link_error(state.dangling_link)
    if state.non_directory:
        message = f"{state.non_directory} is not a directory, so {path} cannot be created"
        raise ModuleError(message, obstacle=state.non_directory)


def expect_writable(path: str, state: PathState) -> None:
    """Raise if the nearest existing parent directory is not writable."""
    if state.unwritable_parent:
        cause = "Read-only file system, or chattr +i" if state.read_only else "Permission denied"
        raise TargetError(f"can't write {path!r}: {state.unwritable_parent}: {cause}")


def unless_prepared(warning: NamedWarning, path: str, ctx: TaskContext) -> list[NamedWarning]:
    """Return a warning about the state of ``path``, as far as a dry run can be sure of it.

    An earlier task that would change the path, or a folder above it, may remove the cause. So may
    a command, but that is less likely, so the warning is then still shown, without refusing.
    """
    resource = path_resource(path)
    earlier = [each for each in ctx.unapplied if resource[: len(each.resource)] == each.resource]
    if any(touch.path for touch in earlier):
        return []
    return [warning.name.saying(warning.text, is_advisory=warning.is_advisory or bool(earlier))]


def link_warnings(path: str, real_path: str, ctx: TaskContext) -> list[NamedWarning]:
    """Refuse a setting that is written through a link into memory. Logs and caches only warn."""
    real_path = posixpath.normpath(re.sub("/+", "/", real_path))
    looks_permanent = path.startswith("/") and not f"{path}/".startswith(_VOLATILE)
    is_disk = real_path.startswith(("/run/media/", "/run/mount/"))
    if is_disk or not (looks_permanent and real_path.startswith(_VOLATILE)):
        return []
    problem = f"{path} leads through a link to {real_path}, which is lost at the next boot"
    fix = _SET_DNS if path == "/etc/resolv.conf" else "configure the program that writes it"
    warning = Warn.LINK_INTO_MEMORY.saying(
        f"{problem}: {fix}, or remove the link first",
        is_advisory=not path.startswith("/etc/"),
    )
    return unless_prepared(warning, path, ctx)


def too_large_error(path: str) -> ModuleError:
    """Return the error for a file that is too large to edit on the controller."""
    problem = f"{path} is or would be larger than {MAX_SHOWN_BYTES // 1024} KiB"
    return ModuleError(f"{problem}: use the 'file' module instead", obstacle=path)


def dangling_link_error(link: str) -> ModuleError:
    """Return the error for a dangling link; it names no obstacle, as any task may repair it."""
    return ModuleError(f"{link} is a dangling link: create its destination, or remove it")


def lint_wildcard(params: Args, name: str) -> Iterator[NamedWarning]:
    """Warn about a path to remove that looks like a pattern, and so matches nothing."""
    literal = re.sub(r"\{\{.*?\}\}", "", str(params.get(name)), flags=re.DOTALL)
    if params.get("ensure") == "absent" and "*" in literal:
        yield Warn.LITERAL_WILDCARD.saying(
            f"{name} is a literal path, so * is not expanded: list the paths in for_each"
        )
