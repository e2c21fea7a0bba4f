"""Ask sshd whether it would still accept the account that preflight is logged in with.

A change of the account and a change of sshd's configuration can both take the login away, so the
account modules and the runner share this question.
"""

from __future__ import annotations

import shlex

from preflight.interfaces.logins import KeyLogin, MayUseKey
from preflight.interfaces.module import TaskContext

OBSTACLES = {
    "ssh_users": "sshd's AllowUsers or DenyUsers would refuse it",
    "ssh_groups": "sshd's AllowGroups or DenyGroups would refuse it",
    "ssh_root": "sshd's PermitRootLogin would refuse it",
    "ssh_sftp": "sshd would restrict it to SFTP",
    "ssh_locked": "sshd has 'UsePAM no', and would refuse the locked account even with a key",
    "ssh_password": "it would have neither a password nor an SSH key that sshd accepts",
    "ssh_methods": "sshd's AuthenticationMethods would ask for a password, which it cannot use",
}

# ssh_obstacle prints a key of OBSTACLES if sshd certainly refuses $login. Its argument is the first
# character of the password hash, where "!" and "*" match no password. The HOST of a pattern
# USER@HOST is never held against the login.
_FUNCTIONS = r"""
login=$(getent passwd "$login" | cut -d: -f1)
sshd_setting() { printf '%s\n' "$sshd_settings" | sed -n "s/^$1 //p"; }
is_listed() { # a keyword, and names
  for pattern in $(sshd_setting "$1"); do
    [ "$1" != allowusers ] || pattern=${pattern%@*}
    for own in $2; do
      case $own in $pattern) return 0 ;; esac
    done
  done
  return 1
}
is_barred() { # "users" or "groups", and names
  is_listed "deny$1" "$2" || { [ -n "$(sshd_setting "allow$1")" ] && ! is_listed "allow$1" "$2"; }
}
ssh_obstacle() (
  set -f
  PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
  [ -n "$connection" ] && [ -n "$login" ] || return 0
  sshd_settings=$(sshd -T -C "user=$login,$connection") || return 0
  permitted=yes
  [ "$(id -u -- "$login")" != 0 ] || permitted=$(sshd_setting permitrootlogin)
  if is_barred users "$login"; then echo ssh_users
  elif is_barred groups "$(id -nG -- "$login")"; then echo ssh_groups
  elif [ "$permitted" = no ] || [ "$permitted" = forced-commands-only ]; then echo ssh_root
  elif sshd_setting forcecommand | grep -Eq '^internal-sftp|/sftp-server'; then echo ssh_sftp
  elif [ "$1" = "!" ] && [ "$(sshd_setting usepam)" = no ]; then echo ssh_locked
  elif ! may_use_key && ! may_use_password "$1"; then echo ssh_password
  elif needs_password && ! may_use_password "$1"; then echo ssh_methods
  fi
)
needs_password() { # it is a part of every alternative
  sshd_setting authenticationmethods | grep -Eq '^([^ ]*password[^ ]*( |$))+$'
}
may_use_password() {
  case $1 in "!"|"*") return 1 ;; esac
  [ "$permitted" = yes ] || return 1
  [ "$(sshd_setting passwordauthentication)$(sshd_setting kbdinteractiveauthentication)" != nono ]
}
may_use_key() {
  [ "$(sshd_setting pubkeyauthentication)" != no ] || return 1
  [ "$(sshd_setting authorizedkeyscommand)" = none ] || return 0
  [ "$(sshd_setting trustedusercakeys)" = none ] || return 0
  for file in $(sshd_setting authorizedkeysfile); do
    case $file in *%u*) file=${file%%"%u"*}$login${file#*"%u"} ;; esac
    case $file in
      *%*) return 0 ;;
      /*) ;;
      *) [ -z "$has_key" ] || return 0; file=$(getent passwd "$login" | cut -d: -f6)/$file ;;
    esac
    [ ! -s "$file" ] || return 0
  done
  return 1
}
hash_marker() { getent shadow "$login" | cut -d: -f2 | cut -c1; }
# Another server, such as Dropbear or Tailscale, may have let preflight in.
came_through_sshd() { grep -qsaE "^sshd(-session)?: $login[ @]" /proc/[0-9]*/cmdline; }
"""


def key_login(ctx: TaskContext) -> KeyLogin | None:
    return ctx.target.key_login if isinstance(ctx.target, MayUseKey) else None


async def prologue(ctx: TaskContext) -> str:
    """Return the start of a script that sets ``$login``, and defines ``ssh_obstacle``."""
    key = key_login(ctx)
    login = shlex.quote(key.user if key else str(ctx.target.account.uid))
    connection = shlex.quote(await _describe_connection(ctx))
    return f"login={login} has_key={'yes' if key else ''} connection={connection}{_FUNCTIONS}"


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
