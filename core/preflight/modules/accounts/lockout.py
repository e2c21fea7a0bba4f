"""Keep a ``user``, ``group`` or ``service`` task from locking out preflight's own login.

Only sudo and sshd know what a group means to them. The task therefore asks both before and after
it changes the groups, and undoes the change if an answer has got worse. A program that cannot be
asked, or that refused the account before, refuses nothing.
"""

from __future__ import annotations

import posixpath
import re
from itertools import dropwhile

from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import ExecResult
from preflight.module_support.script_output import assign
from preflight.scripting import ssh_login
from preflight.warnings import NamedWarning, Warn

_SSH_SERVER = re.compile(r"(service|package) \S*(ssh|dropbear)")
_SHELLS_WITHOUT_COMMANDS = ("nologin", "false", "true", "sync", "git-shell")

_USE_ANOTHER_LOGIN = "or let preflight log in with another account"
_KEEP_GROUPS = f"keep its groups, {_USE_ANOTHER_LOGIN}"
_LOSSES = {
    "sudo": "it could no longer use sudo",
    "sudo_password": "sudo would ask for a password that it does not have",
    **ssh_login.OBSTACLES,
}
_FIXES = {
    "sudo": f"grant it sudo by name first, {_KEEP_GROUPS}",
    "sudo_password": "allow it sudo with NOPASSWD by name first, give it a password, "
    + _USE_ANOTHER_LOGIN,
    "ssh_locked": f'write `password_hash: "*"` instead, {_USE_ANOTHER_LOGIN}',
    "ssh_password": f"add a key with authorized_key first, {_USE_ANOTHER_LOGIN}",
}

# Like ssh_obstacle, this prints a key of _LOSSES if $login certainly cannot use the program.
_SUDO_OBSTACLE = r"""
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
"""

# Between the change and its undoing, the account may be locked out, so a cancel has to wait.
_GUARDED = r"""
old_hash=$(hash_marker)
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

# Succeeds if the login depends on sshd's service. A socket cannot start a service that is masked.
_NEEDS_SERVICE = r"""
[ -n "$connection" ] && came_through_sshd || exit 1
for socket in ssh.socket sshd.socket; do
  systemctl is-active --quiet "$socket" || systemctl is-enabled --quiet "$socket" || continue
  [ -n "$masks" ] && [ "$(systemctl show -p Accept "$socket")" = Accept=no ] || exit 1
done
printf %s "$login"
"""


def is_login(name: str, uid: str, ctx: TaskContext) -> bool:
    """Return whether preflight is logged in with this account. Accounts can share a user ID."""
    key_login = ssh_login.key_login(ctx)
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
    name = Warn.LOGIN_KEY_REMOVED
    refuses = ctx.run.warning_gate.policy.is_error(name) and name not in ctx.ignored_warnings
    prologue = await ssh_login.prologue(ctx) + assign(new_hash=new_hash, refuses=refuses)
    return prologue + _SUDO_OBSTACLE + _GUARDED.format(change=change, undo=undo if change else ":")


async def guard_ssh_service(unit: str, ctx: TaskContext, *, masks: bool) -> None:
    """Warn of a task that switches off sshd, unless another task may provide an SSH server."""
    planned = ctx.run.planned_effects()
    from_here = dropwhile(lambda each: not each.task or each.task.spec.key != ctx.task, planned)
    servers = [
        effects
        for effects in from_here
        if effects.claims is None  # a command
        or any(_SSH_SERVER.match(" ".join(map(str, claim.subject))) for claim in effects.claims)
    ]
    if len(servers) != 1 or ctx.unapplied:  # this task is the first of them
        return
    result = await ctx.exec(await ssh_login.prologue(ctx) + assign(masks=masks) + _NEEDS_SERVICE)
    if not result.exit_code:
        fix = "keep it, or enable ssh.socket first and write `startup_type: manual`"
        ctx.warn(warning(result.text, f"{unit} would no longer let it in", fix))


def report(result: ExecResult, ctx: TaskContext) -> None:
    """Raise the guard's error if the script of :func:`guard` has undone its change, or warn."""
    if found := re.search(r"^lockout=(\w+) (.+)", result.error_text, re.MULTILINE):
        ctx.warn(warning(found[2], _LOSSES[found[1]], _FIXES.get(found[1], _KEEP_GROUPS)))
        ctx.raise_if_refused()
