r"""Adds or removes the SSH public keys that may log in to an account.

```yaml
- name: The technicians' keys
  become: true
  authorized_key:
    user: kiosk
    key:
      - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIFVXmFWSfaLCn8tmPoKWtGxTrhbAwpUsq5lEnGBsL5MZ anna
```

If the file already has a key, but with different options or a different comment, the task replaces
that key's line.

## Invalid SSH keys and lockout protection

The task never writes a line that sshd rejects, and does not [remove the key that preflight has
logged in with](../warnings.md#login_key_removed).

The task refuses `exclusive` if the account would be left without a working key.

sshd may refuse a login even with a valid key. The task cannot foresee that, because it does not
read sshd's configuration or test the key's `from` option. For example, with `UsePAM no`, sshd
rejects a new account that has no password yet.

## Where SSH keys are stored on Linux and Unix

The keys go into `~/.ssh/authorized_keys`, which may be up to 64 KiB long. The account owns the
folder and the file, with the modes `0700` and `0600`. The task fails if the folder or the file is a
symbolic link, because the account could point that link at someone else's file.

With `path`, the task follows symbolic links, so use only folders whose owner you trust. If the key
file is a bind mount, you must name it in `path`.

## Where SSH keys are stored on Windows

The key file is in the account's profile folder, which exists once the account has logged in for the
first time. Only SYSTEM, Administrators and the account get access to the file. For a domain
account, you must name the key file in `path`.

All administrators share `C:\ProgramData\ssh\administrators_authorized_keys`, so a key in that file
can log in to every administrator's account. To use `exclusive` on that file, you must name it in
`path`.
"""

from __future__ import annotations

import posixpath
import re
import secrets
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Annotated, Literal, NamedTuple, cast

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError, TargetError
from preflight.events import Change
from preflight.interfaces.declarations import SourceParams
from preflight.interfaces.effects import CONTENT, EXISTENCE, Claim, Effects, on_path
from preflight.interfaces.logins import KeyLogin, MayUseKey
from preflight.interfaces.module import Args, CheckResult, Requirements, TaskContext
from preflight.interfaces.resources import Resource
from preflight.module_support.base import Applied, Diff, StateModule
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.effects import edit_claim
from preflight.module_support.elevation import ALWAYS
from preflight.module_support.key_lines import KeyLine, parse_key_line
from preflight.module_support.params import (
    ControllerPath,
    Path_,
    bind,
    invalid,
    refuse_windows_path,
    source_text,
)
from preflight.module_support.paths.inspection import (
    MAX_SHOWN_BYTES,
    PathState,
    expect_file,
    read_path,
    too_large_error,
)
from preflight.module_support.paths.permissions import Permissions
from preflight.module_support.script_output import NEED, assign, expect, padded
from preflight.modules.file_writes.write import FileWrite
from preflight.parsing.nested import texts_in
from preflight.transfers.content import content_of
from preflight.transfers.posix import PROLOGUE
from preflight.warnings import NamedWarning, Warn

# inspect reads the key file, _edit computes its new content on the controller, and change writes
# that. windows/authorized_key.py shares the editing. Keys are identified by their fingerprints;
# module_support/key_lines.py parses and validates a line.

_User = Annotated[
    str, Meta(pattern=r"^[^-:\x00-\x1f][^:\x00-\x1f]*$", description="an account name")
]

# Prints the primary group, the home, and the home again if others may write to it. macOS has id -P
# instead of getent.
_ACCOUNT = r"""
need id
id -g -- "$user" >/dev/null 2>&1 || { echo "user $user not found: create it first" >&2; exit 1; }
id -g -- "$user"
{ getent passwd "$user" || id -P "$user" || cat /etc/passwd; } 2>/dev/null |
  while IFS= read -r line; do
    case $line in "$user":*) line=${line%:*}; home=${line##*:} ;; *) continue ;; esac
    printf '%s\n' "$home"
    find -H "$home" -prune \( -perm -002 -o -perm -020 ! -group "$(id -g -- "$user")" \
      -o ! -user "$user" ! -user 0 \) 2>/dev/null
    break
  done
"""

# The account can put a link anywhere in its home at any time. So this script follows no name after
# testing it: it enters each folder, verifies the working directory, and renames the new file into
# place. It also confirms that $old_content came from the key file, and not through a link.
_WRITE_IN_HOME = r"""
umask 077
cd -P "$home" && { [ -d .ssh ] || mkdir .ssh; } || exit
enter "${PWD%/}/.ssh"
[ -z "$repair" ] || { chmod 00700 . && chown -- "$owner" .; } || exit
mkdir "$staging" || exit
enter "$PWD/$staging"
[ -O . ] || die "$PWD has been replaced"
trap 'rm -f old authorized_keys; rmdir "../$staging"' EXIT
trap 'exit 143' TERM HUP INT
{ ln -P ../authorized_keys old || cp -RP ../authorized_keys old; } 2>/dev/null
[ ! -L old ] && [ "$([ ! -f old ] || cat old; echo .)" = "$old_content." ] ||
  die "it changed during the task: try again"
cat >authorized_keys && chmod "$mode" authorized_keys || exit
[ "$(wc -c <authorized_keys)" -eq "$size" ] || die "the transfer is incomplete"
chown -- "$owner" authorized_keys || [ "$(id -u)" != 0 ] || exit
flush authorized_keys
mv -f authorized_keys ../ || exit
restorecon -R .. 2>/dev/null
flush .. || :
"""


class AuthorizedKeyParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    user: _User
    """The account. The task needs `become`, unless this is the account that preflight logs in
    with."""
    key: str | list[str] | None = None
    """One or more lines of an `authorized_keys` file. A key may have several lines with different
    options."""
    src: ControllerPath | None = None
    """A file on the controller that contains the keys, instead of `key`."""
    ensure: Literal["present", "absent"] = "present"
    """`absent` removes the keys, whatever their options and comments. `exclusive` is then
    ignored."""
    exclusive: bool = False
    """Removes all other keys. List the key that preflight logs in with too."""
    path: Path_ | None = None
    """A key file to use instead of the account's default file. You must set this file's permissions
    yourself."""

    def __post_init__(self) -> None:
        if (self.key is None) == (self.src is None):
            raise ValueError("set either key (the text) or src (a file on the controller)")


class KeyFile(NamedTuple):
    """An account's key file, and the differences in its ``access`` rights.

    ``repair`` holds the platform's arguments for correcting those. ``home`` is set if the file is
    at its default location on POSIX, and ``is_home_shared`` if others may write to that.
    """

    path: str
    file: PathState
    access: Sequence[Change] = ()
    repair: Sequence[str] = ()
    home: str = ""
    is_home_shared: bool = False


class AuthorizedKeyModule(StateModule[AuthorizedKeyParams, KeyFile]):
    """Identifies keys by their data, so a new comment or option updates the existing line."""

    def bind(self, args: Args) -> AuthorizedKeyParams:
        params = bind(args, AuthorizedKeyParams)
        if params.ensure == "absent":
            params = msgspec.structs.replace(params, exclusive=False)
        if params.key == [] and params.exclusive:
            raise invalid("key is empty, so exclusive would remove every key: list at least one")
        if params.key not in (None, []):
            _desired_keys(params)
        return params

    def lists_nothing(self, params: AuthorizedKeyParams) -> bool:
        return params.key == []

    async def load(self, args: Args, ctx: TaskContext) -> AuthorizedKeyParams:
        """Validate the params, and replace ``src`` with its keys."""
        params = self.bind(args)
        if params.src is None:
            return params
        return self.bind({**args, "src": None, "key": await source_text("src", params.src, ctx)})

    def title(self, params: AuthorizedKeyParams) -> str:
        return params.path or f"the key file of {params.user}"

    def resources(self, _params: AuthorizedKeyParams, state: KeyFile) -> Sequence[Resource]:
        return state.file.resources

    async def check(self, args: Args, ctx: TaskContext) -> CheckResult:
        """Check, and warn about what would keep the keys from working."""
        result = await super().check(args, ctx)
        params, state = await self.load(args, ctx), cast("KeyFile", result.state)
        if self.lists_nothing(params):
            return result
        _expect_compatible_items(params, state, ctx)
        if result.needs_change:
            await self._protect_login(params, state, ctx)
        if params.ensure == "present":
            for key in _desired_keys(params):
                if obstacle := key.obstacle():
                    ctx.warn(Warn.SSH_KEY_IGNORED.saying(f"{key.fingerprint} {obstacle}"))
                for host in key.ignored_hosts():
                    ctx.warn(
                        Warn.SSH_KEY_IGNORED.saying(
                            f"{key.fingerprint}: sshd ignores {host!r} in from: remove the space"
                        )
                    )
        if state.is_home_shared:
            hint = "correct its owner and mode with the 'directory' module"
            ctx.warn(
                Warn.SSH_KEY_IGNORED.saying(
                    f"sshd ignores the keys while others may write to {state.home}: {hint}"
                )
            )
        return result

    async def _protect_login(
        self, params: AuthorizedKeyParams, state: KeyFile, ctx: TaskContext
    ) -> None:
        """Refuse to remove the key that this run has logged in with."""
        login = ctx.target.key_login if isinstance(ctx.target, MayUseKey) else None
        key = login and _line_for(login, state.file.content)
        if not (login and key) or _line_for(login, _edit(params, state)[0]):
            return
        # Compare files and not names, because accounts can share a key file.
        own = AuthorizedKeyParams(user=login.user, key=key.text, ensure="absent")
        usual = PathState()
        with suppress(ModuleError, TargetError):
            usual = (await self.inspect(own, ctx)).file
        is_usual = bool(usual.resources) and usual.resources[-1] == state.file.resources[-1]
        if not is_usual and params.user != login.user:
            return
        problem = f"{key.fingerprint} would be removed from {state.path}"
        fix = (
            "first add the new key and keep this one, then log in with the new key by setting the "
            "host's private_key, and only then remove this one"
        )
        ctx.warn(
            Warn.LOGIN_KEY_REMOVED.saying(
                f"{problem}, but preflight logs in as {login.user} with that key: {fix}",
                # If the usual file has the key too, sshd may not read this one at all.
                is_advisory=not is_usual and bool(_line_for(login, usual.content)),
            )
        )

    async def inspect(self, params: AuthorizedKeyParams, ctx: TaskContext) -> KeyFile:
        if params.path is not None:
            refuse_windows_path("path", params.path)
            return KeyFile(params.path, await read_path(params.path, ctx))
        result = await ctx.exec(NEED + assign(user=params.user) + _ACCOUNT, short=True)
        if params.ensure == "absent" and f"user {params.user} not found" in result.error_text:
            return KeyFile("", PathState())
        expect(result, "cannot find the key file")
        gid, home, shared = padded(result.text.strip().split("\n"), 3)
        if not home.startswith("/"):
            raise ModuleError(f"{params.user} has no home folder: set path")
        folder_path = posixpath.join(home, ".ssh")
        path = f"{folder_path}/authorized_keys"
        folder, file = await read_path(folder_path, ctx), await read_path(path, ctx)
        if folder.link or file.link:  # the account could point root at any file
            link = folder_path if folder.link else path
            raise ModuleError(f"{link} is a link: remove it, or set path", obstacle=link)
        if params.ensure == "absent":
            return KeyFile(path, file, home=home)
        if folder.missing_parents:
            raise ModuleError(f"the home folder {home} does not exist: create it first")
        access = Permissions(mode=0o700, owner=params.user).diff(folder_path, folder)
        access += Permissions(mode=0o600, owner=params.user).diff(path, file)
        return KeyFile(path, file, access, [f"{params.user}:{gid}"], home, bool(shared))

    def diff(self, params: AuthorizedKeyParams, state: KeyFile) -> Diff:
        """List the keys that differ, by their fingerprints."""
        expect_file(state.path, state.file)
        _, changes = _edit(params, state)
        if changes:
            _write(params, state).diff()  # it raises if this account cannot write the file
        # An earlier task may create the folder or the file, which must not void a review.
        repairs = [change for change in state.access if not state.home or change.before is not None]
        return Diff(changes=[*changes, *state.access], essential=[*changes, *repairs])

    def warnings(
        self, params: AuthorizedKeyParams, state: KeyFile, diff: Diff, ctx: TaskContext, /
    ) -> Sequence[NamedWarning]:
        if state.access or not diff.changes:  # a repair gives the file to the task's user
            return []
        return _write(params, state).warnings(ctx)

    def is_free_text(self, _params: AuthorizedKeyParams, change: Change) -> bool:
        """Return whether the old line has an option with a value, such as ``environment``."""
        return '="' in (change.before or "")

    async def change(
        self, params: AuthorizedKeyParams, state: KeyFile, _diff: Diff, ctx: TaskContext, /
    ) -> Applied[KeyFile]:
        _expect_compatible_items(params, state, ctx)
        content, changes = _edit(params, state)
        if state.home:
            await _write_in_home(state, content if changes else state.file.content or b"", ctx)
        elif changes:
            await _write(params, state).commit(ctx, "")
        return Applied(message=f"changed {state.path}")


def _write(params: AuthorizedKeyParams, state: KeyFile) -> FileWrite:
    return FileWrite(path=state.path, found=state.file, content=content_of(_edit(params, state)[0]))


async def _write_in_home(state: KeyFile, content: bytes, ctx: TaskContext) -> None:
    """Replace the key file without following links, and correct its permissions if necessary."""
    old = state.file
    variables = assign(
        home=state.home,
        staging=f".preflight-{secrets.token_hex(8)}",
        repair=bool(state.access),
        owner=state.repair[0] if state.access else f"{old.uid}:{old.gid}",
        mode="600" if state.access or old.mode < 0 else f"{old.mode & 0o777:o}",
        old_content=(old.content or b"").decode("utf-8", "surrogateescape"),
        size=len(content),
    )
    result = await ctx.exec(PROLOGUE + variables + _WRITE_IN_HOME, stdin=content)
    expect(result, f"cannot write {state.path}")


def _expect_compatible_items(params: AuthorizedKeyParams, state: KeyFile, ctx: TaskContext) -> None:
    """Raise if an exclusive loop item would remove the keys of an earlier one.

    All items are checked before any is applied, so this is known before the first change.
    """
    if params.ensure == "absent":
        return
    notes = ctx.loop_notes.setdefault(state.file.real_path or state.path, {})
    items = cast("dict[int, tuple[bool, set[str]]]", notes)
    items[ctx.item_index] = params.exclusive, {key.fingerprint for key in _desired_keys(params)}
    earlier: set[str] = set()
    for _, (exclusive, keys) in sorted(items.items()):
        if exclusive and not earlier <= keys:
            hint = "list all keys in one task, without for_each"
            raise invalid(f"with exclusive, each item would remove the keys of the others: {hint}")
        earlier |= keys


def _line_for(login: KeyLogin, content: bytes | None) -> KeyLine | None:
    """Return a key file's line for this login. A certificate contains its authority's key."""
    for line in (content or b"").decode("utf-8", "surrogateescape").split("\n"):
        if not _is_comment(line) and (key := parse_key_line(line)) and key.wire_format in login.key:
            return key
    return None


def _is_comment(line: str) -> bool:
    return line.removeprefix("\ufeff").strip()[:1] in ("", "#")


def _desired_keys(params: AuthorizedKeyParams) -> list[KeyLine]:
    """Return the task's lines. A key may occur several times, with different options."""
    text = "\n".join(params.key) if isinstance(params.key, list) else params.key or ""
    keys: dict[tuple[str, str], KeyLine] = {}
    for number, line in enumerate(re.split(r"\r\n?|\n", text), 1):
        if _is_comment(line):
            continue
        key = None if "\0" in line else parse_key_line(line)
        if key is None:
            raise invalid(_explain_unreadable(text, number))
        try:
            if key.has_second_key:
                raise ValueError("holds two keys: give each its own line, with | and not > in YAML")
            if params.ensure == "present":
                key.check()
        except ValueError as exc:
            raise invalid(f"line {number} {exc}") from exc
        keys.setdefault((key.fingerprint, key.options), key)
    if not keys:
        raise invalid("no key was specified: add at least one")
    if params.exclusive:
        obstacles = [key.obstacle() for key in keys.values()]
        if all(obstacles):
            raise invalid(f"exclusive would leave no usable key: the first {obstacles[0]}")
    return list(keys.values())


def _explain_unreadable(text: str, number: int) -> str:
    if "PRIVATE KEY" in text or "PuTTY-User-Key" in text:
        return "this is a private key: use the public one, from the .pub file"
    if "BEGIN SSH2 PUBLIC KEY" in text:
        return "this key is in the SSH2 format: convert it with ssh-keygen -i -f FILE"
    if text.lstrip().startswith(("http://", "https://")):
        return "a URL is not fetched: save its keys in a file of the project, and name that in src"
    hint = "expected 'ssh-ed25519 AAAA…', after options without spaces; for a file, use src"
    return f"line {number} is not a complete OpenSSH public key: {hint}"


def _edit(params: AuthorizedKeyParams, state: KeyFile) -> tuple[bytes, list[Change]]:
    """Return the new content and its differences."""
    old = (state.file.content or b"").decode("utf-8", "surrogateescape")
    if "\0" in old:
        message = f"{state.path} is not UTF-8, so sshd cannot read it: convert or remove it"
        raise ModuleError(message, obstacle=state.path)
    keys = _desired_keys(params)
    ending = "\r\n" if "\r\n" in old else "\n"

    # For each of the task's keys, the lines that still have to be written. Each old line of that
    # key is replaced with the next of them, or removed if none is left, as with ensure: absent.
    unwritten: dict[str, list[str]] = {key.fingerprint: [] for key in keys}
    if params.ensure == "present":
        for key in keys:
            unwritten[key.fingerprint].append(key.text)
    lines: list[str] = []
    changes: list[Change] = []

    def replace(before: str | None, after: str | None) -> None:
        if after is not None:
            lines.append(after + ending)
        if before != after:
            changes.append(Change(path=state.path, before=_display(before), after=_display(after)))

    for line in re.findall(r"[^\n]*\n|[^\n]+", old):
        key = parse_key_line(line)
        stripped = line.lstrip(" \t").rstrip(" \t\r\n")  # sshd skips no other space, and no BOM
        if key and key.fingerprint in unwritten:
            wanted = unwritten[key.fingerprint]
            replace(stripped, wanted.pop(0) if wanted else None)
        elif params.exclusive and not _is_comment(line):
            replace(stripped, None)
        else:
            lines.append(line if line.endswith("\n") else line + ending)
    for wanted in unwritten.values():
        for line in wanted:
            replace(None, line)
    content = "".join(lines).encode("utf-8", "surrogateescape")
    was_too_large = state.file.kind == "file" and state.file.content is None
    if was_too_large or len(content) > MAX_SHOWN_BYTES:
        raise too_large_error(state.path)
    return content, changes


def _display(line: str | None) -> str | None:
    """Return a line for the diff, with the key's fingerprint in place of its data."""
    if line is None:
        return None
    if (key := parse_key_line(line)) is None:
        return "an unrecognized line"
    return line.replace(key.data, key.fingerprint).encode("utf-8", "replace").decode()


def _claims(args: Args) -> Iterator[Claim]:
    """Yield what the task demands, so that validation can find tasks that contradict each other.

    There is a claim on each key, and one on the file's whole set of keys, which ``exclusive``
    replaces and other tasks only add to.
    """
    file = args.get("path") or f"the key file of {args.get('user')}"
    lines = [line for text in texts_in(args.get("key")) for line in text.splitlines()]
    keys = [parse_key_line(line) for line in lines if not _is_comment(line)]
    fingerprints = frozenset(key.fingerprint for key in keys if key)
    if (ensure := args.get("ensure", "present")) in ("present", "absent"):
        for name in sorted(fingerprints):
            yield Claim(("key", f"the key {name}", file), EXISTENCE, ensure == "present")
    fix = "list all keys in one task with exclusive, without for_each"
    claim = Claim(("keys", file), CONTENT, args.get("src") or fingerprints, fix)
    if ensure == "present" and args.get("exclusive") is True and all(keys):
        yield claim._replace(destructive=True)
    elif ensure == "present" and fingerprints:
        yield claim._replace(partial=True)


def _effects(args: Args) -> Effects:
    path, claims = args.get("path"), tuple(_claims(args))
    return Effects(on_path("edits", path), claims=(*claims, edit_claim(path)) if path else claims)


BUILTIN = Builtin(
    AuthorizedKeyParams,
    ByRuntime(AuthorizedKeyModule(), "authorized_key"),
    Requirements(runtimes=EVERYWHERE),
    validate=AuthorizedKeyModule().bind,
    sources=SourceParams(("src",)),
    category="accounts",
    effects=_effects,
    elevation=ALWAYS,
    ansible={"authorized_key": "{user: kiosk, src: keys/anna.pub}"},
    param_hints={"key_options": "write the options before the key, as in an authorized_keys file"},
)
