# Time limits, paths, messages, and readers of the files that root writes for an app.
#
# Sets:
#   $verb $name: the arguments. A loop over all apps changes $name and $app
#   $app $state: the app's folder of settings, and the account's folder of state
#   $self $apps $changed $paused: paths
#   $boot $machine: the IDs of this boot and this machine
#   $now: the uptime in seconds, as of the last read_clock
#   $request $latest: the last request, and the token of the last apply that changed something
#   $account $folder $program $command_line $wait_for $probe $probe_command $stop_timeout: the
#     settings
#   $reason: why the app is blocked
#   $handover_from $marked $entry: only emptied, for the search for processes and the account
# Sets for itself: $held_boot $held_until

# --- Limits, paths and settings

CLOSE_S=5         # from SIGTERM to SIGKILL, unless the app sets stop_timeout
HEALTHY_S=15      # at this age an app is up, and a window is no splash screen
STABLE_S=60       # a crash before this age delays the next start
MAX_DELAY_S=60
HOUR_S=3600       # of the health rule
SIGN_IN_S=60      # for so long after the sign-in, a crash alone is not unhealthy
HANDOVER_S=60     # before the end of a command with a window, in which its successor may start
LINGER_S=3        # for a program's children to end after it
WINDOW_S=30       # without a window, until the restart
PROBE_S=30        # with a failing probe, until the restart
FAULT_S=10        # with either fault, until the app is unhealthy
SLOW_START_S=300  # for the probe's first pass, and for the window that follows a splash screen
TRY_S=5           # between two tries of the probe, and the limit of each
HOLD_S=300
NOTICE_S=5        # for a launcher to see that its app has ended during a hold, and so has not crashed
PATIENCE_S=120    # for a launcher or an app to come up
PAGE_S=120        # for the browser's first report, and from that to a page
SILENT_LOOKS=30   # of a second each, without a report from the browser, until that is a fault
UPDATE_LOOKS=20   # between two looks for a new version of the browser
REPAIR_S=30       # for a failed page to return, before a health check fails
BOOT_S=600        # up to this uptime, a sign-in may still be on its way
LOG_BYTES=2000000

. /etc/preflight/session.sh
self=/usr/local/bin/preflight-app apps=/etc/preflight/apps changed=/etc/preflight/changed
verb=$1 name=$2 handover_from='' marked='' entry=''
app=$apps/$name state=$HOME/.local/state/preflight
read -r boot </proc/sys/kernel/random/boot_id
read -r machine 2>/dev/null </etc/machine-id # tells a container's apps from ours
paused=/tmp/preflight-paused-$machine-$boot

die() { printf '%s\n' "$*" >&2; exit 1; }
warn() { printf 'preflight-warning: %s: %s\n' "$1" "$2" >&2; }
log() { printf '%s preflight: %s\n' "$(date '+%F %T')" "$*"; }
has() { command -v "$1" >/dev/null; }
read_clock() { IFS=. read -r now _ </proc/uptime; }
has_lasted() { [ $((now - $1)) -ge "$2" ]; } # since an uptime, for a number of seconds
read_request() { request=none; read -r request 2>/dev/null <"$app/request"; }
has_new_request() { read_request; [ "$request" != "$served" ]; }

# Set $latest. Anyone can write this file. It is empty for a moment while an apply does.
read_token() {
  latest=''
  read -r latest 2>/dev/null <$changed
  case $latest in *[!A-Za-z0-9-]*) ;; *) [ ${#latest} -gt 64 ] || return 0 ;; esac
  latest=$(head -c 64 $changed 2>/dev/null | LC_ALL=C tr -cd 'A-Za-z0-9-')
}

read_settings() {
  account='' folder='' program='' command_line='' wait_for='' probe='' probe_command='' stop_timeout=$CLOSE_S
  [ -e "$1/settings" ] && . "$1/settings" && program=$1 command_line=$*
}

# A new value already applies to the old build. Call this only in $(...), since it reads settings.
print_stop_timeout() {
  read_settings "$1/next" || read_settings "$1"
  echo "$stop_timeout"
}

# Succeed, and set $reason, if the app must not be started now.
is_blocked() {
  read_clock
  if [ -e "$app/stopped" ]; then reason="stopped: start it with 'preflight-app start $name'"
  elif [ -e "$paused" ]; then reason="paused until the next boot, or until 'preflight-app resume'"
  else
    reason="closed while its files are swapped"
    read -r held_boot held_until 2>/dev/null <"$app/held" &&
      [ "$held_boot" = "$boot" ] && [ "$now" -lt "$held_until" ]
  fi
}
