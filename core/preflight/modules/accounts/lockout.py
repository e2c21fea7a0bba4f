"""Keep a ``user`` or ``group`` task from locking out the account that preflight is logged in with.

Only sudo and sshd know what a group means to them. The task therefore asks both before and after
it changes the groups, and undoes the change if an answer has got worse. A program that cannot be
asked, or that refused the account before, refuses nothing.
"""

from __future__ import annotations

import posixpath
import re

from preflight.interfaces.logins import KeyLogin, MayUseKey
from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import ExecResult
from preflight.module_support.script_output import assign
from preflight.warnings import NamedWarning, Warn

_SHELLS_WITHOUT_COMMANDS = ("nologin", "false", "true", "sync", "git-shell")

_USE_ANOTHER_LOGIN = "or let preflight log in with another account"
_KEEP_GROUPS = f"keep its groups, {_USE_ANOTHER_LOGIN}"
_LOSSES = {
    "sudo": ("it could no longer use sudo", f"grant it sudo by name first, {_KEEP_GROUPS}"),
    "sudo_password": (
        "sudo would ask for a password that it does not have",
        f"allow it sudo with NOPASSWD by name first, give it a password, {_USE_ANOTHER_LOGIN}",
    ),
    "ssh_groups": ("sshd's AllowGroups or DenyGroups would refuse it", _KEEP_GROUPS),
    "ssh_sftp": ("sshd would restrict it to SFTP", _KEEP_GROUPS),
    "ssh_locked": (
        "sshd has 'UsePAM no', and would refuse the locked account even with a key",
        f'write `password_hash: "*"` instead, {_USE_ANOTHER_LOGIN}',
    ),
    "ssh_password": (
        "it would have neither a password nor an SSH key",
        f"add a key with authorized_key first, {_USE_ANOTHER_LOGIN}",
    ),
}

# Each function prints a key of _LOSSES if $login certainly cannot use the program. Its argument is
# the first character of the password hash, where "!" and "*" match no password.
_OBSTACLES = r"""
sudo_obstacle() {
  [ "$(id -u -- "$login")" != 0 ] || return 0
  sudo -n -l -U "$login" /bin/sh >/dev/null || { echo sudo; return; }
  case $1 in "!"|"*") ;; *) return 0 ;; esac
  # sudo may want another account's password. sudo-rs does not list that setting.
  { sudo -n -l -U "$login"; cat /etc/sudoers /etc/sudoers.d/*; } |
    grep -Eq '^[^#]*[^!](root|target|runas)pw' && return
  setpriv --reuid "$login" --regid "$(id -g -- "$login")" --init-groups sudo -k -n /bin/sh -c : ||
    echo sudo_password
}
sshd_setting() { printf '%s\n' "$sshd_settings" | sed -n "s/^$1 //p"; }
has_group_in() {
  for pattern in $(sshd_setting "$1"); do
    for own in $(id -nG -- "$login"); do
      case $own in $pattern) return 0 ;; esac
    done
  done
  return 1
}
ssh_obstacle() {
  set -f
  [ -n "$connection" ] && sshd_settings=$(sshd -T -C "user=$login,$connection") || return 0
  if has_group_in denygroups; then echo ssh_groups
  elif [ -n "$(sshd_setting allowgroups)" ] && ! has_group_in allowgroups; then echo ssh_groups
  elif sshd_setting forcecommand | grep -Eq '^internal-sftp|/sftp-server'; then echo ssh_sftp
  elif [ "$1" = "!" ] && [ "$(sshd_setting usepam)" = no ]; then echo ssh_locked
  elif [ -z "$has_key" ]; then
    case $1 in "!"|"*") may_have_key || echo ssh_password ;; esac
  fi
}
may_have_key() {
  [ "$(sshd_setting authorizedkeyscommand)" = none ] || return 0
  [ "$(sshd_setting trustedusercakeys)" = none ] || return 0
  for file in $(sshd_setting authorizedkeysfile); do
    case $file in /*|*%*) return 0 ;; esac
    [ ! -s "$(getent passwd "$login" | cut -d: -f6)/$file" ] || return 0
  done
  return 1
}
"""

# Between the change and its undoing, the account may be locked out, so a cancel has to wait.
_GUARDED = r"""
login=$(getent passwd "$login" | cut -d: -f1)
old_hash=$(getent shadow "$login" | cut -d: -f2 | cut -c1)
old_gid=$(id -g -- "$login")
old_groups=$(awk -F: -v login="$login" \
  'index("," $4 ",", "," login ",") {{ printf "%s%s", comma, $1; comma = "," }}' /etc/group)
restore_groups() {{
  [ "$(id -g -- "$login")" = "$old_gid" ] || usermod -g "$old_gid" -- "$login" || return
  usermod -G "$old_groups" -- "$login"
}}
old_sudo=$(sudo_obstacle "$old_hash" 2>/dev/null)
old_ssh=$(ssh_obstacle "$old_hash" 2>/dev/null)
(
  trap '' HUP INT TERM PIPE
  {change}
  lost=
  [ -n "$old_ssh" ] || lost=$(ssh_obstacle "${{new_hash:-$old_hash}}" 2>/dev/null)
  if [ -z "$lost" ] && [ "$old_sudo" != sudo ]; then
    lost=$(sudo_obstacle "${{new_hash:-$old_hash}}" 2>/dev/null)
  fi
  [ -n "$lost" ] && [ "$lost" != "$old_sudo" ] || exit 0
  [ -z "$refuses" ] || {undo} || exit
  echo "lockout=$lost $login" >&2
  [ -z "$refuses" ]
) || exit
"""


def is_login(name: str, uid: str, ctx: TaskContext) -> bool:
    """Return whether preflight is logged in with this account. Accounts can share a user ID."""
    key_login = _key_login(ctx)
    return uid == str(ctx.target.account.uid) and (key_login is None or key_login.user == name)


def runs_no_commands(shell: str) -> bool:
    """Return whether this login shell is one whose purpose is to refuse commands."""
    return posixpath.basename(shell) in _SHELLS_WITHOUT_COMMANDS


def warning(login: str, consequence: str, fix: str) -> NamedWarning:
    problem = f"preflight is logged in as {login}, and after this task {consequence}"
    return Warn.LOGIN_KEY_REMOVED.saying(f"{problem}: {fix}")


async def guard(
    change: str, ctx: TaskContext, *, undo: str = "restore_groups", new_hash: str = ""
) -> str:
    """Return a script that runs ``change``, and then ``undo`` and fails if the login has lost out.

    ``new_hash`` is the first character of the password hash that the task will set afterwards.
    Pass the script's result to :func:`report`.
    """
    name, key_login = Warn.LOGIN_KEY_REMOVED, _key_login(ctx)
    refuses = ctx.run.warning_gate.policy.is_error(name) and name not in ctx.ignored_warnings
    variables = assign(
        login=key_login.user if key_login else ctx.target.account.uid,
        has_key=key_login is not None,
        connection=await _describe_connection(ctx),
        new_hash=new_hash,
        refuses=refuses,
    )
    return variables + _OBSTACLES + _GUARDED.format(change=change, undo=undo if change else ":")


def report(result: ExecResult, ctx: TaskContext) -> None:
    """Raise the guard's error if the script of :func:`guard` has undone its change, or warn."""
    if found := re.search(r"^lockout=(\w+) (.+)", result.error_text, re.MULTILINE):
        ctx.warn(warning(found[2], *_LOSSES[found[1]]))
        ctx.raise_if_refused()


def _key_login(ctx: TaskContext) -> KeyLogin | None:
    return ctx.target.key_login if isinstance(ctx.target, MayUseKey) else None


async def _describe_connection(ctx: TaskContext) -> str:
    """Return this SSH connection as ``sshd -C`` takes it, for the sake of ``Match`` blocks."""
    if not ctx.is_remote:
        return ""
    result = await ctx.target.exec('echo "$SSH_CONNECTION"', short=True)  # sudo drops the variable
    match result.text.split():
        case [client, _, server, port]:
            return f"host={client},addr={client},laddr={server},lport={port}"
        case _:
            return ""
