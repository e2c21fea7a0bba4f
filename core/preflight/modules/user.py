r"""Creates, changes or removes an account.

```yaml
- name: A new account for the guides
  user: {name: guide, groups: [video], shell: /bin/bash}
- name: No login with a password
  user: {name: player, password_hash: "!"}
```

## Set or lock an account's password

`password` takes the password itself, not a hash as in Ansible. To set a hash, or to lock the
password with `!`, use `password_hash`.

Neither param ever appears in a script or on a command line of the target.

## Remove or change an account that is in use

<!-- help: account in use -->

Linux does not remove an account, or change its `uid` or `home`, while one of its programs runs. A
dry run does not detect this problem.

For example, to remove the account `pi`, first let preflight log in as another account. Then turn
off the auto-login of `pi`, or move the auto-login to another account, and restart the target. If
`pi` has no auto-login, `loginctl terminate-user pi` is enough to end its sessions. Also stop any
service that runs as `pi`.

A task that uses `become` to run as `pi` leaves a shell of that account open until the run ends, so
the account is still in use. Run the earlier tasks of the playbook as root instead.

## Local accounts on Windows

The task manages local accounts. Write the names of built-in groups in English, such as
`Administrators`, whatever the system language.

To find out whether the account already has your `password`, the task tries to log in with that
password. If the account's current password is different, Windows counts that attempt as a failed
login.

For an enabled account, the task also creates the profile folder, `C:\Users\NAME`. Put the `user`
task before any task that writes to that folder.
"""

from __future__ import annotations

import posixpath
import re
import shlex
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.events.masking.names import PASSWORD_HASH
from preflight.interfaces.effects import Effects, on_path
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource
from preflight.module_support.base import Applied, Diff, StateModule
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.effects import claims_on, configured_by
from preflight.module_support.elevation import ALWAYS
from preflight.module_support.params import Account as NameOrId
from preflight.module_support.params import (
    Path_,
    Scalar,
    as_text,
    bind,
    invalid,
    refuse_windows_params,
)
from preflight.module_support.script_output import (
    LOOK_UP,
    NEED,
    assign,
    error_summary,
    expect,
    fields,
    flush,
    padded,
)
from preflight.module_support.trial import Machine, Trial, ensure_trial
from preflight.warnings import NamedWarning, Warn

# This file has the params for all platforms, and the POSIX module; windows/user.py has the rest.
# _INSPECT reports the account, _changes compares it with the params, and _steps builds the commands
# that make those changes. The password travels on stdin, so it is never in a script or on a command
# line.

POSIX_NAME = re.compile(r"(?![0-9]+$)[A-Za-z0-9_.][A-Za-z0-9_.@-]*\$?")
_GROUP = re.compile(rf"[0-9]+|{POSIX_NAME.pattern}")
_NAME = r"^(?![0-9]+$)[\w.][\w .@-]*\$?$"  # Windows allows spaces and non-ASCII letters
AccountName = Annotated[str, Meta(pattern=_NAME, max_length=256, description="an account name")]
GroupName = Annotated[str, Meta(pattern=_NAME, max_length=256, description="a group name")]
AccountId = Annotated[int, Meta(ge=0, le=4294967294, description="an integer from 0 to 4294967294")]

# A home directly inside one of these is a system directory and is never removed.
_SYSTEM_PARENTS = ("/", "/usr", "/usr/local", "/var", "/etc", "/boot", "/bin", "/sbin", "/lib")
_FIRST_REGULAR_UID = 1000
_IN_USE = 8  # the exit code of userdel and usermod
_LOCK_MARKER = re.compile(r"[!*]+|!locked|\*(LK|NP|LOCKED)\*")
_CRYPT_SHAPE = re.compile(r"[$!*]\S*|_[./A-Za-z0-9]{19}|[./A-Za-z0-9]{13}|x|NP")

# Requires a complete line, so that a truncated password is never used.
_READ_PASSWORD = "IFS= read -r line || { echo 'the input was truncated' >&2; exit 1; }\n"

# Perl's crypt() supports every hash method of the system; openssl supports only three.
_INSPECT = r"""
hash_password() {
  if command -v perl >/dev/null 2>&1; then
    { printf '%s\n' "$password" "$1"; } |
      perl -e 'chomp(my ($p, $s) = <STDIN>); print crypt($p, $s) // ""' 2>/dev/null
    return
  fi
  command -v openssl >/dev/null 2>&1 || return
  kind=${1#\$}; kind=${kind%%\$*}; salt=${1#\$*\$}; salt=${salt%\$*}
  case $kind-$salt in
    *rounds=*) ;;
    1-*|5-*|6-*)
      printf '%s\n' "$password" | openssl passwd "-$kind" -salt "$salt" -stdin 2>/dev/null ;;
  esac
}
need getent useradd usermod userdel
for group in $groups; do
  look_up group "$group" || echo "nogroup=$group"
done
if [ -n "$new_primary" ]; then
  if look_up group "$new_primary"; then echo "new_primary=$entry"; else echo noprimary=yes; fi
fi
[ -z "$shell" ] || [ -x "$shell" ] || echo noshell=yes
look_up passwd "$name" || exit 0
echo "entry=$entry"
home=$(printf '%s\n' "$entry" | cut -d: -f6)
[ -d "$home" ] && echo home=directory
[ -e "$home" ] || [ -L "$home" ] || echo home=missing
echo "groups=$(id -nG -- "$name")"
[ -n "$kind" ] || exit 0
password=$line
shadow=$(getent shadow "$name" | cut -d: -f2)
case $kind-$shadow in
  hash-"$password") echo password=same ;;
  hash-*|plain-|plain-"!"*|plain-"*"*) echo password=other ;;
  *)
    computed=$(hash_password "$shadow")
    case $computed in
      "$shadow") echo password=same ;;
      ""|"*"*) echo password=unknown ;;
      *) echo password=other ;;
    esac ;;
esac
exit 0
"""
# useradd records the account before it creates the home, so an interruption can leave it without.
_CREATE_HOME = """
if [ ! -e "$home" ]; then
  staging=$home.preflight-new
  rm -rf -- "$staging" && mkdir -p -m 700 -- "$staging" || exit 1
  [ ! -d /etc/skel ] || cp -RP /etc/skel/. "$staging" || exit 1
  chown -hR -- "$name:" "$staging" && mv -- "$staging" "$home" || exit 1
fi
"""


class UserParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    name: AccountName
    """The account."""
    ensure: Literal["present", "absent"] = "present"
    """Whether the account should exist."""
    password: Scalar | None = None
    """The password. If the account has a different password, the task replaces it."""
    password_hash: str | None = None
    """POSIX only: the output of `openssl passwd -6`, or `!` to lock the password."""
    group: NameOrId | None = None
    """POSIX only: the name or ID of the primary group. The group must exist, unless the account is
    new and the group has the same name as the account."""
    groups: list[GroupName] = []
    """Adds the account to these groups, which must exist. Unlike in Ansible, the account also stays
    in its other groups, unless you set `only_groups`."""
    only_groups: bool = False
    """Removes the account from groups that `groups` does not list. The account stays in its primary
    group, or on Windows in `Users`. If `groups` is a template that evaluates to `none`, the account
    stays in all its groups."""
    home: Path_ | None = None
    """POSIX only: the home folder. The contents of the old home move there, unless the new folder
    already exists."""
    shell: Path_ | None = None
    """POSIX only: the login shell."""
    uid: AccountId | None = None
    """POSIX only: the user ID."""
    system: bool = False
    """POSIX only: creates a system account, which has no home folder unless you set `home`."""
    remove_home: bool = False
    """With `ensure: absent`, also removes the home folder or Windows profile."""
    enabled: bool | None = None
    """Windows only: enables or disables the account. By default, the task does not change this
    setting."""
    unlock: bool = False
    """Windows only: unlocks an account that is locked out."""
    password_expires: bool = False
    """Windows only. Unless this is `true`, the task sets the password to never expire."""

    def __post_init__(self) -> None:
        if self.password is not None and self.password_hash is not None:
            raise ValueError("password and password_hash are mutually exclusive: remove one")

    @property
    def has_own_group(self) -> bool:
        """Whether a new account's primary group is the one that is named after it."""
        return self.group in (None, self.name)

    @property
    def secret(self) -> tuple[str, str]:
        """The kind of password (``plain``, ``hash`` or empty) and its value."""
        if self.password_hash is not None:
            return "hash", self.password_hash.rstrip("\r\n")
        # A secret read from a file often ends with a newline that an editor added.
        text = None if self.password is None else as_text(self.password).rstrip("\r\n")
        return ("", "") if text is None else ("plain", text)


class Account(msgspec.Struct, frozen=True, kw_only=True):
    """The state of an account.

    ``password`` is ``same``, ``other`` or ``unknown``, or empty if the task sets none.
    ``home_missing`` means that nothing exists at that path, not even a broken link.
    ``groups`` begins with the primary group. ``new_primary`` is the name of the requested primary
    group, or empty if the account has it already or the task sets none.
    """

    exists: bool = False
    uid: str = ""
    home: str = ""
    home_exists: bool = False
    home_missing: bool = False
    shell: str = ""
    shell_missing: bool = False  # the requested one
    groups: list[str] = []
    new_primary: str = ""
    password: str = ""


class UserModule(StateModule[UserParams, Account]):
    """Manages an account with ``useradd``, ``usermod`` and ``userdel``."""

    def bind(self, args: Args) -> UserParams:
        """Validate the params, including the stricter POSIX rules for names."""
        params = bind_user(args)
        refuse_windows_params(params, "enabled", "unlock", "password_expires")
        for name in (params.name, *params.groups):
            if not POSIX_NAME.fullmatch(name):
                expected = "an account name" if name == params.name else "a group name"
                raise invalid(f"{name!r} must be {expected} in ASCII, without spaces")
        if params.group is not None and not _GROUP.fullmatch(str(params.group)):
            raise invalid(
                f"group {params.group!r} must be an ID, or a name in ASCII without spaces"
            )
        return params

    def title(self, params: UserParams) -> str:
        return f"the account {params.name}"

    def resources(self, _params: UserParams, _account: Account) -> list[Resource]:
        """Lock all accounts, because they share /etc/passwd and /etc/group."""
        return [("accounts",)]

    async def inspect(self, params: UserParams, ctx: TaskContext) -> Account:
        """Inspect the account; raise if a requested group does not exist."""
        result = await ctx.exec(_preamble(params) + _INSPECT, stdin=_stdin(params), short=True)
        expect(result, f"cannot inspect {self.title(params)}")
        account = _parse(result.text, params)
        missing = re.findall(r"^nogroup=(.*)", result.text, re.MULTILINE)
        if "noprimary" in fields(result.text) and str(params.group) not in missing:
            missing.insert(0, str(params.group))
        if params.has_own_group and not account.exists:  # useradd creates that group
            missing = [group for group in missing if group != params.name]
        # In a dry run, an earlier task might have created the groups.
        if missing and params.ensure == "present" and not ctx.unapplied:
            message = f"cannot add {params.name} to {', '.join(missing)}"
            raise ModuleError(f"{message}: no such group; create it first with a group task")
        return msgspec.structs.replace(account, shell_missing="noshell" in fields(result.text))

    def warnings(
        self, params: UserParams, account: Account, diff: Diff, ctx: TaskContext
    ) -> list[NamedWarning]:
        """Warn about params that the account tools accept, but that prevent every login."""
        found: list[NamedWarning] = []
        if params.password_hash and not _CRYPT_SHAPE.fullmatch(params.secret[1]):
            problem = f"password_hash of {params.name} is not a hash, so no password matches it"
            message = f'{problem}: use password for plain text, or write "!" to lock the account'
            is_set = params.ensure == "present" and bool(diff.changes)
            found.append(NamedWarning(Warn.LOGIN_IMPOSSIBLE, message, is_advisory=not is_set))
        # These shells are meant to prevent a login, so it does not matter if they are missing.
        is_barrier = posixpath.basename(params.shell or "") in ("nologin", "false", "true")
        if account.shell_missing and not (is_barrier or ctx.unapplied):
            found.append(
                NamedWarning(
                    Warn.LOGIN_IMPOSSIBLE,
                    f"{params.name} cannot log in until the shell {params.shell} is installed",
                    is_advisory=True,  # a later task may install it
                )
            )
        if account.password == "unknown":
            problem = f"the password of {params.name} cannot be compared, so every apply sets it"
            found.append(
                Warn.PASSWORD_NOT_COMPARED.saying(
                    f"{problem}: install perl on the target, or use password_hash"
                )
            )
        return found if params.ensure == "present" else []

    def diff(self, params: UserParams, account: Account) -> Diff:
        title = self.title(params)
        if params.ensure == "absent":
            if not account.exists:
                return Diff(message=f"{title} does not exist")
            changes = _removal_changes(params, account)
            home = [account.home] if params.remove_home and account.home_exists else []
            return Diff(changes=changes, message=f"{title} would be removed", removes=home)
        if changes := _changes(params, account):
            return Diff(changes=changes, message=f"{title} would be {_verb(params, account)}")
        return Diff()

    def unmet(self, params: UserParams, account: Account) -> list[Change]:
        """Trust a password that has just been set, even if it cannot be compared."""
        if account.password == "unknown":
            account = msgspec.structs.replace(account, password="same")
        return self.diff(params, account).changes

    async def change(
        self, params: UserParams, account: Account, _diff: Diff, ctx: TaskContext
    ) -> Applied[Account]:
        """Change the account and inspect it again in the same round trip."""
        steps = "\n".join(_steps(params, account)) + flush("/etc")
        script = f"{_preamble(params)}(\n{steps}\n) </dev/null >&2 || exit\n{_INSPECT}"
        result = await ctx.exec(script, stdin=_stdin(params))
        title, verb = self.title(params), _verb(params, account)
        if result.exit_code == _IN_USE:
            problem = f"{title} could not be {verb} while it is logged in or runs a service"
            fix = (
                "log it out and stop its services first, and let no earlier task become it; "
                "see 'preflight help account in use'"
            )
            raise ModuleError(f"{problem} ({error_summary(result)}): {fix}")
        expect(result, f"{title} could not be {verb}")
        return Applied(state=_parse(result.text, params), message=f"{verb} {title}")


def bind_user(args: Args) -> UserParams:
    """Validate the params that POSIX and Windows have in common."""
    if isinstance(args.get("groups"), str):  # from a template: a literal text is refused earlier
        fix = "for a variable with commas, write \"{{ NAME.split(',') | map('trim') }}\""
        if "only_groups" not in args:
            fix += "; to remove the account from its other groups, as Ansible does without append, "
            fix += "add 'only_groups: true'"
        raise invalid(f"groups must be a list, got a string: {fix}")
    params = bind(args, UserParams)
    if args.get("groups", []) is None:  # unlike an empty list, it says nothing about the groups
        params = msgspec.structs.replace(params, only_groups=False)
    _check_password(params)
    for name in ("home", "shell"):
        path = getattr(params, name)
        if path is not None and (not path.startswith("/") or ":" in path):
            raise invalid(f"{name} {path!r} must be absolute and cannot contain a colon")
    if params.ensure == "absent" and params.name == "root":
        raise invalid("root is never removed")
    return params


def _check_password(params: UserParams) -> None:
    """Refuse an unusable password, or one that was evidently meant for ``password_hash``."""
    kind, secret = params.secret
    if any(char in secret for char in "\n\r\0"):
        raise invalid("a password cannot contain a line break or NUL")
    if kind == "hash" and (not secret or ":" in secret):
        raise invalid("password_hash is not a hash: use the output of `openssl passwd -6`")
    if kind == "plain" and not secret:
        raise invalid("password is empty: set a value or omit it")
    if kind == "plain" and params.ensure == "present":
        if _LOCK_MARKER.fullmatch(secret):
            problem = "password is plain text, so this lock marker would open the account"
            raise invalid(f"{problem}: use password_hash, or on Windows enabled: false")
        if PASSWORD_HASH.fullmatch(secret):
            problem = "password is plain text, so this hash would itself be the password"
            raise invalid(f"{problem}: use password_hash, or on Windows the password itself")


def _preamble(params: UserParams) -> str:
    """Return the start of both scripts, which sets the params and reads the password into $line."""
    variables = assign(
        name=params.name,
        new_primary=params.group,
        groups=" ".join(params.groups),
        kind=params.secret[0],
        shell=params.shell,
    )
    return NEED + LOOK_UP + (_READ_PASSWORD if _stdin(params) else "") + variables


def _stdin(params: UserParams) -> bytes:
    """Return the password's line, if there is one. A script with input cannot join a batch."""
    kind, password = params.secret
    return f"{password}\n".encode() if kind else b""


def _parse(output: str, params: UserParams) -> Account:
    """Parse the output of ``_INSPECT``, whose ``entry`` is the line from /etc/passwd."""
    values = fields(output)
    entry = values.get("entry", "").split(":")
    group, _, gid = padded(values.get("new_primary", "").split(":"), 3)
    if "noprimary" in values:
        group = str(params.group)
    if len(entry) < 7:
        return Account(new_primary=group)
    return Account(
        exists=True,
        uid=entry[2],
        home=entry[5],
        home_exists=values.get("home") == "directory",
        home_missing=values.get("home") == "missing",
        shell=entry[6],
        groups=values.get("groups", "").split(),
        new_primary="" if gid == entry[3] else group,
        password=values.get("password", ""),
    )


def _verb(params: UserParams, account: Account) -> str:
    if params.ensure == "absent":
        return "removed"
    return "changed" if account.exists else "created"


def _needs_password(params: UserParams, account: Account) -> bool:
    return bool(params.secret[0]) and (not account.exists or account.password != "same")


def _needs_home(params: UserParams, account: Account) -> bool:
    """Return whether a regular account's home in /home is missing. Others may have none."""
    return (
        account.home_missing
        and not params.system
        and int(account.uid if params.uid is None else params.uid) >= _FIRST_REGULAR_UID
        and (params.home or account.home).startswith("/home/")
    )


def _removal_changes(params: UserParams, account: Account) -> list[Change]:
    changes = [Change(path=params.name, before="an account", after=None)]
    if params.remove_home:
        if posixpath.dirname(posixpath.normpath(account.home or "/")) in _SYSTEM_PARENTS:
            message = f"the system directory {account.home} is never removed: omit remove_home"
            raise ModuleError(message, obstacle=params.name)
        if account.home_exists:
            changes.append(Change.of(params.name, "home", before=account.home, after=None))
    return changes


def _changes(params: UserParams, account: Account) -> list[Change]:
    """Return the differences for an account that should exist."""
    name = params.name
    changes: list[Change] = []
    if not account.exists:
        after = "a system account" if params.system else "an account"
        changes.append(Change(path=name, before=None, after=after))

    def add(attribute: str, current: str, desired: str) -> None:
        before = current if account.exists else None
        changes.append(Change.of(name, attribute, before=before, after=desired))

    if params.uid is not None and str(params.uid) != account.uid:
        add("uid", account.uid, str(params.uid))
    if params.home is not None and params.home != account.home:
        add("home", account.home, params.home)
    if params.shell is not None and params.shell != account.shell:
        add("shell", account.shell, params.shell)
    if account.new_primary:
        before = account.groups[0] if account.groups else None
        changes.append(Change.of(name, "group", before=before, after=account.new_primary))
    groups = _desired_groups(params, account)
    if groups != _with_new_primary(account):
        add("groups", ",".join(account.groups), ",".join(groups))
    if _needs_home(params, account) and params.home in (None, account.home):
        changes.append(Change.of(name, "home", before=None, after=account.home))
    if _needs_password(params, account):
        known = "unknown" if account.password == "unknown" else "another one"
        add("password", known, "the given one")
    return changes


def _with_new_primary(account: Account) -> list[str]:
    """Return the groups that the account is sure to have once its primary group is set."""
    if not account.new_primary:
        return account.groups
    others = [group for group in account.groups[1:] if group != account.new_primary]
    return [account.new_primary, *others]


def _desired_groups(params: UserParams, account: Account) -> list[str]:
    """Return the account's desired groups, the primary group first."""
    kept = _with_new_primary(account)
    if params.only_groups:
        kept = [*kept[:1], *(group for group in kept[1:] if group in params.groups)]
    return [*kept, *(group for group in params.groups if group not in kept)]


def _steps(params: UserParams, account: Account) -> list[str]:
    """Return the shell commands for the change. They use the variables of :func:`_preamble`."""
    if params.ensure == "absent":
        if not (params.remove_home and account.home_exists):
            return ['userdel -- "$name" || exit']
        parent = posixpath.dirname(posixpath.normpath(account.home))
        return ['userdel -r -- "$name" || exit', flush(shlex.quote(parent))]
    steps = [
        "need chpasswd",
        _usermod_script(params, account) if account.exists else _useradd_script(params),
    ]
    steps.append('home=$(getent passwd "$name" | cut -d: -f6); home=${home%/}')
    if _needs_home(params, account):
        steps.append(_CREATE_HOME)
    if _needs_password(params, account):
        flag = " -e" if params.password_hash else ""
        steps.append(f"""printf '%s:%s\\n' "$name" "$line" | chpasswd{flag} || exit 1""")
    if not account.home_exists or params.home not in (None, account.home):
        # No later check would notice files in a new home that a power cut has emptied.
        steps.append(flush('"$home"'))
    return steps


def _useradd_script(params: UserParams) -> str:
    options = ["-M" if params.system and params.home is None else "-m"]
    if params.system:
        options.append("-r")
    if params.uid is not None:
        options += ["-u", str(params.uid)]
    if params.home is not None:
        options += ["-d", params.home]
    if params.shell is not None:
        options += ["-s", params.shell]
    groups = [group for group in params.groups if group != params.name or not params.has_own_group]
    if groups:
        options += ["-G", ",".join(groups)]
    if not params.has_own_group:
        return f'useradd {shlex.join([*options, "-g", str(params.group)])} -- "$name" || exit 1'
    # useradd fails on a leftover group of the same name unless -g selects it. Without -U, not every
    # system creates that group.
    return (
        f"primary={'-U' if params.name in (params.group, *params.groups) else ''}\n"
        'getent group "$name" >/dev/null && primary="-g $name"\n'
        f'useradd $primary {shlex.join(options)} -- "$name" || exit 1'
    )


def _usermod_script(params: UserParams, account: Account) -> str:
    options: list[str] = []
    if params.uid is not None and str(params.uid) != account.uid:
        options += ["-u", str(params.uid)]
    if params.shell is not None and params.shell != account.shell:
        options += ["-s", params.shell]
    options += _group_options(params, account)
    lines: list[str] = []
    if params.home is not None and params.home != account.home:
        options += ["-d", params.home]
        if account.home_exists:  # move the contents, unless the new home already exists
            home = shlex.quote(params.home)
            lines.append(f"move=-m; [ -e {home} ] && move=")
    if options:
        move = "${move:-} " if lines else ""
        rest = shlex.join([*options, "--", params.name])
        lines.append(f"usermod {move}{rest} || exit")
    return "\n".join(lines)


def _group_options(params: UserParams, account: Account) -> list[str]:
    """Return the options of usermod for the primary group and the others."""
    options = ["-g", account.new_primary] if account.new_primary else []
    current, desired = _with_new_primary(account), _desired_groups(params, account)
    # The old primary group may also list the account as a member, which `id` does not show.
    if params.only_groups and (desired != current or account.new_primary):
        return [*options, "-G", ",".join(desired[1:])]
    if new := [group for group in desired if group not in current]:
        return [*options, "-a", "-G", ",".join(new)]
    return options


def _trial(machine: Machine) -> Trial:
    """An account: on Linux without a home or a login, on Windows with a random password."""
    if machine.windows:
        create, change = {"password": machine.password}, {"enabled": False}
    else:
        create, change = {"system": True, "shell": "/bin/false"}, {"shell": "/bin/true"}
    name = {"name": machine.name}
    trial = ensure_trial("user", name, create, change, privileged=True)
    if machine.windows:
        return trial._replace(remove=[("user", {**name, "ensure": "absent", "remove_home": True})])
    return trial


def _effects(args: Args) -> Effects:
    touches = configured_by("/etc/passwd", "/etc/shadow", "/etc/group")
    touches += on_path("tests", args.get("home"))
    groups = "groups" if args.get("only_groups") is True else ""
    claims = claims_on(args, "user", "name", f"home shell uid group {groups}")
    return Effects(touches, reach="installation", claims=claims, alters_accounts=True)


BUILTIN = Builtin(
    UserParams,
    ByRuntime(UserModule(), "user"),
    Requirements(runtimes=EVERYWHERE, root=True),
    bind_user,
    category="accounts",
    effects=_effects,
    elevation=ALWAYS,
    ansible={"user": "{name: guide, groups: [video]}"},
    param_hints={
        "comment": "remove it, or run usermod --comment with 'shell'",
        "createhome create_home": "remove it: an account gets a home, but a system account "
        "only if you set 'home'",
        "createhome=false create_home=false": "only a system account is created without a home: "
        "write `system: true`, and leave out 'home'",
        "move_home": "remove it: the contents move when 'home' changes",
        "move_home=false": "the contents move when 'home' changes; to leave them, run "
        "usermod --home with 'shell' instead",
        "password_never_expires": "remove it, or write `password_expires: true` for false",
        "password_expire_max password_expire_min password_expire_warn": "run chage with 'shell'",
        "append groups_action": "remove it: by default, 'groups' only adds",
        "groups_action=remove": "list the groups to keep instead, and write `only_groups: true`",
        "user_cannot_change_password": "run net.exe user NAME /passwordchg:no with 'shell'",
        "update_password": "remove it: the password is set whenever it differs",
        "update_password=on_create": "the password is set whenever it differs; to set it only "
        "once, create the account in a task of its own, and name that in the 'on_change' of the "
        "task with the password",
        "password_lock": "for true, write 'password_hash: \"!\"', which discards the password",
        "password_lock=false": "remove it; to unlock an account, give it a 'password'",
        "remove": "for true with state: absent, write `{ensure: absent, remove_home: true}`",
        "remove=false": "remove it: the home is kept by default",
    },
    trial=_trial,
)
