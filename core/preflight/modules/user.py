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

## Change an account's home folder

If `home` changes, the task moves the old home there, but only if the account owns that folder. A
system directory such as `/var/www`, or a folder that holds another account's home, stays where it
is, and the account gets a new home. If a move fails, the account keeps its old home.

The task creates a missing `home` with its parents, except `/nonexistent`. A folder that already
exists keeps its owner and its files, and nothing moves into it. If a regular account cannot write
to that folder, the task's result says so.

## Remove an account

`ensure: absent` removes the account and its crontab. The home folder stays unless you set
`remove_home`, and the task's result names it. A new account does not get a user ID that still owns
another folder in `/home`, unless you set `uid`.

## Lockout protection for the account that preflight logs in with

A task fails, and changes nothing, if it would [take the SSH login or sudo from the account that
preflight is logged in with](../warnings.md#login_key_removed). For example, `only_groups` must keep
the group that grants sudo. To retire that account, let preflight log in with another account.

## Remove or change an account that is in use

<!-- help: account in use -->

Linux does not remove an account, or change its `uid` or `home`, while one of its programs runs. A
dry run detects this problem only for the account that preflight is logged in with.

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
from preflight.modules.accounts import homes, lockout
from preflight.modules.accounts.homes import Home
from preflight.warnings import NamedWarning, Warn

# This file has the params for all platforms, and the POSIX module; windows/user.py has the rest.
# _INSPECT reports the account, _changes compares it with the params, and _steps builds the commands
# that make those changes. The password travels on stdin, so it is never in a script or on a command
# line. accounts/homes.py handles the home folder, and accounts/lockout.py protects the login.

POSIX_NAME = re.compile(r"(?![0-9]+$)[A-Za-z0-9_.][A-Za-z0-9_.@-]*\$?")
_GROUP = re.compile(rf"[0-9]+|{POSIX_NAME.pattern}")
_NAME = r"^(?![0-9]+$)[\w.][\w .@-]*\$?$"  # Windows allows spaces and non-ASCII letters
AccountName = Annotated[str, Meta(pattern=_NAME, max_length=256, description="an account name")]
GroupName = Annotated[str, Meta(pattern=_NAME, max_length=256, description="a group name")]
AccountId = Annotated[int, Meta(ge=0, le=4294967294, description="an integer from 0 to 4294967294")]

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
if [ -f "$shell" ] && [ -x "$shell" ]; then echo "real_shell=$(readlink -f -- "$shell")"
elif [ -n "$shell" ]; then echo noshell=yes
fi
if [ -n "$uid" ] && look_up passwd "$uid"; then echo "uid_owner=${entry%%:*}"; fi
look_up passwd "$name" || exit 0
echo "entry=$entry"
for file in "/var/spool/cron/crontabs/$name" "/var/spool/cron/$name"; do
  [ ! -f "$file" ] || echo "crontab=$file"
done
home=$(printf '%s\n' "$entry" | cut -d: -f6)
inspect_home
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
_READ_HOME = 'home=$(getent passwd "$name" | cut -d: -f6)'
# useradd takes the ID after the highest one, which a removed account may have had.
_SKIP_OLD_UIDS = r"""
base=$(useradd -D | sed -n 's/^HOME=//p') minimum=
owners=$(for folder in "${base:=/home}"/*/; do
  [ "$folder" -ef "${new_home:-$base/$name}" ] || stat -c %u -- "$folder"
done 2>/dev/null)
next=$(awk -F: -v n=1000 '$3 >= n && $3 < 60000 { n = $3 + 1 } END { print n }' /etc/passwd)
while printf '%s\n' "$owners" | grep -qx "$next"; do next=$((next + 1)) minimum=$next; done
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
    """POSIX only: the home folder. The old home [moves there](#change-an-accounts-home-folder) if
    the account owns it, unless the new folder already exists."""
    shell: Path_ | None = None
    """POSIX only: the login shell."""
    uid: AccountId | None = None
    """POSIX only: the user ID."""
    system: bool = False
    """POSIX only: creates a system account, which has no home folder unless you set `home`."""
    remove_home: bool = False
    """With `ensure: absent`, also removes the home folder or Windows profile. The task fails if the
    folder is not the account's own, is a link, or contains a mount point."""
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
    ``groups`` begins with the primary group. ``new_primary`` is the name of the requested primary
    group, or empty if the account has it already or the task sets none.
    """

    exists: bool = False
    uid: str = ""
    home: Home = Home()
    shell: str = ""
    shell_missing: bool = False  # the requested one
    real_shell: str = ""  # the requested one, with links resolved
    groups: list[str] = []
    new_primary: str = ""
    password: str = ""
    uid_owner: str = ""  # of the requested ID
    crontab: str = ""  # its path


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
        if account.uid == str(ctx.target.account.uid) and _needs_idle_account(params, account):
            problem = f"Linux does not remove {params.name}, or change its uid or home"
            cause = "while preflight is logged in with that account"
            fix = "log in with another account; see 'preflight help account in use'"
            raise ModuleError(f"{problem}, {cause}: {fix}", obstacle=params.name)
        # Likewise, an earlier task might have freed the ID.
        return msgspec.structs.replace(account, uid_owner="") if ctx.unapplied else account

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
        is_barrier = any(map(lockout.runs_no_commands, (params.shell or "", account.real_shell)))
        is_missing = account.shell_missing and not (is_barrier or ctx.unapplied)
        is_ssh_login = ctx.is_remote and lockout.is_login(params.name, account.uid, ctx)
        if is_ssh_login and params.shell != account.shell and (is_barrier or is_missing):
            consequence = f"it could not run commands over SSH with the shell {params.shell}"
            fix = "log in with another account" if is_barrier else "install that shell first"
            found.append(lockout.warning(params.name, consequence, fix))
        elif is_missing:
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
            home = [account.home.path] if params.remove_home and account.home.exists else []
            implied: list[Change] = []
            if account.crontab:
                implied.append(Change.of(params.name, "crontab", before="its jobs", after=None))
            if note := _old_home_note(params, account):
                implied.append(Change.of(params.name, "old home", after=note))
            message = f"{title} would be removed"
            return Diff(changes=changes, implied=implied, message=message, removes=home)
        if account.uid_owner and account.uid != str(params.uid):
            problem = f"{params.name} cannot get the uid {params.uid}"
            raise ModuleError(f"{problem}, because {account.uid_owner} has it: choose another uid")
        changes = _changes(params, account)
        implied = []
        if new_home := _new_home(params, account):
            account.home.expect_replaceable(new_home)
            if note := _old_home_note(params, account):
                implied.append(Change.of(params.name, "old home", after=note))
        elif params.home and _needs_home(params, account) and not _lost_home(params, account):
            # An earlier task may create this folder, which must not void the review of the rest.
            (implied if changes else changes).append(
                Change.of(params.name, "home", after=params.home)
            )
        message = f"{title} would be {_verb(params, account)}"
        return Diff(changes=changes, implied=implied, message=message) if changes else Diff()

    def unmet(self, params: UserParams, account: Account) -> list[Change]:
        """Trust a password that has just been set, even if it cannot be compared."""
        if account.password == "unknown":
            account = msgspec.structs.replace(account, password="same")
        return self.diff(params, account).changes

    async def change(
        self, params: UserParams, account: Account, _diff: Diff, ctx: TaskContext
    ) -> Applied[Account]:
        """Change the account and inspect it again in the same round trip."""
        group_step = _usermod(_group_options(params, account)) if account.exists else ""
        is_at_risk = bool(group_step) or _needs_password(params, account)
        if is_at_risk and lockout.is_login(params.name, account.uid, ctx):
            group_step = await lockout.guard(group_step, ctx, new_hash=_hash_marker(params))
        steps = "\n".join(_steps(params, account, group_step)) + flush("/etc")
        script = f"{_preamble(params)}(\n{steps}\n) </dev/null >&2 || exit\n"
        if _gets_home(params, account):
            script += _READ_HOME + homes.TEST_ACCESS
        result = await ctx.exec(script + _INSPECT, stdin=_stdin(params))
        lockout.report(result, ctx)
        title, verb = self.title(params), _verb(params, account)
        if result.exit_code == _IN_USE:
            problem = f"{title} could not be {verb} while it is logged in or runs a service"
            fix = (
                "log it out and stop its services first, and let no earlier task become it; "
                "see 'preflight help account in use'"
            )
            raise ModuleError(f"{problem} ({error_summary(result)}): {fix}")
        expect(result, f"{title} could not be {verb}")
        after = _parse(result.text, params)
        notes = [f"{verb} {title}", _old_home_note(params, account)]
        if "home_is_unwritable" in fields(result.text) and _is_regular(params, after):
            notes.append(_report_unwritable_home(params, after, ctx))
        return Applied(state=after, message="; ".join(filter(None, notes)))


def _report_unwritable_home(params: UserParams, account: Account, ctx: TaskContext) -> str:
    """Return the note for the result. Warn too, unless it may be the chroot of an SFTP account."""
    if not account.home.exists:  # such as /nonexistent or /dev/null
        return ""
    note = f"{params.name} cannot write to its home {account.home.path}"
    if not lockout.runs_no_commands(account.shell):
        fix = "set the folder's owner with a directory task"
        # A later task may do just that.
        ctx.warn(Warn.LOGIN_IMPOSSIBLE.saying(f"{note}: {fix}", is_advisory=True))
    return note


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
        uid=params.uid,
        kind=params.secret[0],
        shell=params.shell,
        new_home=params.home,
        remove_home=params.remove_home and params.ensure == "absent",
    )
    return NEED + LOOK_UP + homes.INSPECT + (_READ_PASSWORD if _stdin(params) else "") + variables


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
    uid_owner = values.get("uid_owner", "")
    if len(entry) < 7:
        return Account(new_primary=group, shell_missing="noshell" in values, uid_owner=uid_owner)
    return Account(
        exists=True,
        uid=entry[2],
        home=Home.parse(entry[5], values),
        shell=entry[6],
        shell_missing="noshell" in values,
        real_shell=values.get("real_shell", ""),
        groups=values.get("groups", "").split(),
        new_primary="" if gid == entry[3] else group,
        password=values.get("password", ""),
        uid_owner=uid_owner,
        crontab=values.get("crontab", ""),
    )


def _verb(params: UserParams, account: Account) -> str:
    if params.ensure == "absent":
        return "removed"
    return "changed" if account.exists else "created"


def _needs_password(params: UserParams, account: Account) -> bool:
    return bool(params.secret[0]) and (not account.exists or account.password != "same")


def _hash_marker(params: UserParams) -> str:
    """Return the mark of a locked password, "$" for any other, or nothing if the task sets none."""
    kind, secret = params.secret
    if kind == "hash" and secret[0] in "!*":
        return secret[0]
    return "$" if kind else ""


def _needs_idle_account(params: UserParams, account: Account) -> bool:
    """Return whether the tools refuse the change while one of the account's programs runs."""
    has_new_uid = params.uid is not None and str(params.uid) != account.uid
    return params.ensure == "absent" or has_new_uid or bool(_new_home(params, account))


def _is_regular(params: UserParams, account: Account) -> bool:
    uid = int(account.uid if params.uid is None else params.uid)
    return not params.system and uid >= _FIRST_REGULAR_UID


def _new_home(params: UserParams, account: Account) -> str:
    """Return the home that replaces the one of an existing account, or an empty string."""
    if params.home is None or params.ensure == "absent" or not account.exists:
        return ""
    is_same = params.home.rstrip("/") == account.home.path.rstrip("/")  # usermod drops that slash
    return "" if is_same else params.home


def _gets_home(params: UserParams, account: Account) -> bool:
    """Return whether the task gives the account a folder that may already exist."""
    return not account.exists or bool(_new_home(params, account))


def _lost_home(params: UserParams, account: Account) -> bool:
    """Return whether a regular account's home in /home is missing, as after a cancelled useradd."""
    home = account.home
    return home.is_missing and _is_regular(params, account) and home.path.startswith("/home/")


def _needs_home(params: UserParams, account: Account) -> bool:
    """Return whether an existing account's home may have to be created."""
    if params.home is None:
        return _lost_home(params, account)
    is_wanted = not homes.means_no_home(params.home)
    return is_wanted and (account.home.is_missing or bool(_new_home(params, account)))


def _old_home_note(params: UserParams, account: Account) -> str:
    """Return what the operator must know if the account leaves its old home behind."""
    new_home, home = _new_home(params, account), account.home
    if params.ensure == "absent" and home.exists and not params.remove_home:
        return f"its home {home.path} stays"
    reason = home.why_it_stays(new_home) if new_home and home.exists else ""
    return reason and f"{home.path} stays where it is, because {reason}"


def _removal_changes(params: UserParams, account: Account) -> list[Change]:
    changes = [Change(path=params.name, before="an account", after=None)]
    if params.remove_home:
        account.home.expect_removable()
        if account.home.exists:
            changes.append(Change.of(params.name, "home", before=account.home.path, after=None))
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
    if params.home is not None and _gets_home(params, account):
        add("home", account.home.path, params.home)
    if params.shell is not None and params.shell != account.shell:
        add("shell", account.shell, params.shell)
    if account.new_primary:
        before = account.groups[0] if account.groups else None
        changes.append(Change.of(name, "group", before=before, after=account.new_primary))
    groups = _desired_groups(params, account)
    if groups != _with_new_primary(account):
        add("groups", ",".join(account.groups), ",".join(groups))
    if _lost_home(params, account) and not _new_home(params, account):
        changes.append(Change.of(name, "home", before=None, after=account.home.path))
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


def _steps(params: UserParams, account: Account, group_step: str) -> list[str]:
    """Return the shell commands for the change. They use the variables of :func:`_preamble`."""
    if params.ensure == "absent":
        # userdel leaves the crontab. `crontab -r` would have to come first, but userdel may refuse.
        crontab = [f"rm -f {shlex.quote(account.crontab)} || exit 1"] if account.crontab else []
        if not (params.remove_home and account.home.exists):
            return ['userdel -- "$name" || exit', *crontab]
        parent = posixpath.dirname(posixpath.normpath(account.home.path))
        return ['userdel -r -- "$name" || exit', *crontab, flush(shlex.quote(parent))]
    steps = ["need chpasswd"]
    if account.exists:
        steps += _usermod_steps(params, account, group_step)
    else:
        picks_uid = params.uid is None and not params.system
        steps += [_SKIP_OLD_UIDS if picks_uid else "minimum=", _useradd_script(params)]
    steps.append(_READ_HOME)
    if _needs_home(params, account):
        steps.append(homes.CREATE)
    if _needs_password(params, account):
        flag = " -e" if params.password_hash else ""
        steps.append(f"""printf '%s:%s\\n' "$name" "$line" | chpasswd{flag} || exit 1""")
    if not account.home.exists or _new_home(params, account):
        # No later check would notice files in a new home that a power cut has emptied.
        steps.append(flush('"$home"'))
    return steps


def _useradd_script(params: UserParams) -> str:
    is_homeless = params.system if params.home is None else homes.means_no_home(params.home)
    options = ["-M" if is_homeless else "-m"]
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
    useradd = "useradd ${minimum:+-K UID_MIN=$minimum}"
    if not params.has_own_group:
        return f'{useradd} {shlex.join([*options, "-g", str(params.group)])} -- "$name" || exit 1'
    # useradd fails on a leftover group of the same name unless -g selects it. Without -U, not every
    # system creates that group.
    return (
        f"primary={'-U' if params.name in (params.group, *params.groups) else ''}\n"
        'getent group "$name" >/dev/null && primary="-g $name"\n'
        f'{useradd} $primary {shlex.join(options)} -- "$name" || exit 1'
    )


def _usermod_steps(params: UserParams, account: Account, group_step: str) -> list[str]:
    """Change an existing account. The steps that may be refused come before all others."""
    steps: list[str] = []
    if new_home := _new_home(params, account):
        is_moved = account.home.moves_to(new_home)
        steps.append(_READ_HOME + homes.MOVE if is_moved else _usermod(["-d", new_home]))
    if params.uid is not None and str(params.uid) != account.uid:
        steps.append(_usermod(["-u", str(params.uid)]))
    steps.append(group_step)  # the login's home and uid never change, so this is its first step
    if params.shell is not None and params.shell != account.shell:
        steps.append(_usermod(["-s", params.shell]))
    return steps


def _usermod(options: list[str]) -> str:
    return f'usermod {shlex.join(options)} -- "$name" || exit' if options else ""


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
