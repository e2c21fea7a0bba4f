#!/bin/sh
# Written by preflight/linux-desktop. Keeps apps running in a desktop, and controls them.
#
# The rule. An app is up while its command runs or, if that exited with 0, a program that it left
# behind. Once it has shown a window, it needs a window. Otherwise it has ended, and is restarted.
# A program, unlike a script, answers for the windows of its children for as long as it runs.
# Two facts overrule the windows, which we can only infer. If the command had a window of its own,
# only what has started in its last minute outlives it. And a window that closed before the probe
# first passed does not count.
# A missing window or a failing probe is a fault. After 30 seconds of a fault, the app is restarted.
#
# The states, as "status" shows them:
#
#   starting      it waits for wait_for or its next start, is not yet 15 seconds old, or starts slowly
#   healthy       it has been up for 15 seconds
#   unhealthy     it crashed in its first hour or twice within an hour, keeps ending, or has a fault
#   stopped       by the playbook, or by hand
#   paused        someone works on the machine, so nothing is restarted
#   updating      it is closed while its files are swapped
#   not-running   it has no launcher, usually because its account is not signed in
#
# The browser is also starting until it has drawn its page, and unhealthy while that has failed.
# Its extension keeps reporting that it is alive. Those reports take the place of a probe.
#
# The desktop starts one launcher for each app, with "run". Root never talks to a launcher. It
# changes these files in /etc/preflight/apps/NAME, which the launcher polls:
#
#   settings, environment   how the app is started
#   next/                   the same two, as the action wrote them. They take effect with the new
#                           build, so the old one keeps its command during a long upload
#   stopped                 the app must not run. It holds "declared" if the playbook says so
#   held                    the same during a swap, up to a deadline in case the controller is lost
#   request                 changes whenever the app is to start afresh
#   build                   a line that names the build, for "status"
#   ../../changed           gets a new token from every apply that changes the machine
#
# The launcher keeps its log, its status, a lock and the desktop's variables in the account's
# ~/.local/state/preflight. Root reads none of them. The count of crashes ends with the launcher.
# The browser's reports are in /dev/shm, where they need no free disk and wear no SD card.
# So is $PREFLIGHT_DETAILS, which an app may replace with two lines: details for "status", and a
# remark for "health" too. Neither changes a verdict.
#
# An app's processes are recognised by a mark: their limit of file locks, which Linux hands down to
# every child but does not enforce. Other marks get lost: a stub's child changes its parent, a daemon
# its session, and Chromium and Electron leave their cgroup and overwrite their environment.

# shellcheck disable=SC3013 # every sh on Linux has "test -ef"
# shellcheck source=/dev/null # the files that we source exist only on the target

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
verb=$1 name=$2 handover_from='' marked=''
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

# A new value already applies to the old build.
print_stop_timeout() (
  read_settings "$1/next" || read_settings "$1"
  echo "$stop_timeout"
)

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

# --- The kiosk

# Succeed if the app is the kiosk's player or server, whose command names one of the kiosk's files.
is_kiosk_app() { grep -qs '^set -- .*/etc/preflight/kiosk/' "$app/next/settings"; }

# What a kiosk's session cannot start, a launcher from outside that session must not start either.
kiosk_hides_paths() { hidden=$(grep -s ^InaccessiblePaths= /etc/systemd/system/preflight-kiosk.service); }

print_kiosk_outputs() {
  if [ -x /etc/preflight/kiosk/outputs.sh ]; then /etc/preflight/kiosk/outputs.sh status | plain_lines; fi
}

# --- An app's processes

# Set $comm and $parent. Fail if the process has ended.
read_process() {
  read -r stat 2>/dev/null <"/proc/$1/stat" || return
  comm=${stat#*(} parent=${stat##*) ? }
  comm=${comm%)*} parent=${parent%% *}
  case ${stat##*) } in Z*) return 1 ;; esac
}

is_alive() { kill -0 "$1" 2>/dev/null && read_process "$1"; }
is_among() { case " $2 " in *[!0-9]"$1"[!0-9]*) ;; *) return 1 ;; esac; }
send_signal() { for receiver in $2; do kill "-$1" "$receiver" 2>/dev/null; done; }

# Set $mark to the app's mark or, with "probe", to that of its probe.
find_mark() {
  [ "$marked" != "$machine $name${1:+ $1}" ] || return 0
  marked="$machine $name${1:+ $1}"
  sum=$(echo "$marked" | cksum)
  mark=$((${sum% *} % 1000000000 + 1000000000))
}

# Print the processes that have $mark.
print_marked() {
  # shellcheck disable=SC2013 # the names have no spaces
  for limits in $(grep -ls "^Max file locks  *$mark " /proc/[0-9]*/limits); do
    limits=${limits#/proc/}
    if is_alive "${limits%/*}"; then echo "${limits%/*}"; fi
  done
}

processes() { find_mark; print_marked; }

is_shell() {
  for shell in sh bash dash zsh; do
    if [ "/proc/$1/exe" -ef /bin/$shell ]; then return 0; fi
  done
  return 1
}

# Crash reporters and session buses stay behind when their program has ended. This goes by $comm.
is_reporter() {
  case $comm in
    *[Cc]rash*pad* | *[Cc]rash*[Hh]and* | *[Cc]rash*[Hh]elp* | *[Cc]rash*[Rr]eport* | dbus-*) return 0 ;;
    *) return 1 ;;
  esac
}

# Wayland lists no windows, so go by the libraries. A process that hides them may have a window.
has_window() {
  read_process "$1" && ! is_reporter || return
  case $comm in # these use the libraries, but show nothing
    unclutter* | xdotool | xset* | setxkbmap | xmodmap | xrandr | xinput | xhost) return 1 ;;
    xprop | xdpyinfo | xwininfo | wmctrl | pactl | paplay) return 1 ;;
  esac
  grep -qsE '/lib(X11|xcb|wayland-client)[.-]' "/proc/$1/maps" || { [ $? = 2 ] && is_alive "$1"; }
}

# Succeed if the process, or one of $members above it, has started before $handover_from.
is_helper() {
  member=$1
  while is_among "$member" "$members" && read_process "$member"; do
    # shellcheck disable=SC2086 # split the fields. The 20th is the start, in hundredths of a second
    set -- ${stat##*) }
    [ $((${20} / 100)) -ge "$handover_from" ] || return 0
    member=$parent
  done
  return 1
}

# Print the processes that can keep the app up.
successors() {
  members=$(processes)
  for pid in $members; do
    if [ -z "$handover_from" ] || ! is_helper "$pid"; then echo "$pid"; fi
  done
}

find_program() {
  for pid in $(successors); do
    if read_process "$pid" && ! is_reporter; then return 0; fi
  done
  return 1
}

# Look twice, since one look can miss a process that is just handing over to its child.
has_programs() { find_program || find_program; }

# --- Closing an app

# It passes no signal on. It serves the app's files until the app ends, and then cleans up.
is_appimage_runtime() { case $(readlink "/proc/$1/exe") in *.[Aa]pp[Ii]mage) ;; *) return 1 ;; esac; }

# A program closes its own children, in the order that saves their data. A shell does not. A filter
# such as tee ends with its input, and the app may still print while it saves.
is_closed_by_another() {
  read_process "$1" && ! is_appimage_runtime "$1" || return 0
  case $comm in tee | cat | ts | logger | grep | sed | *awk) [ ! -p "/proc/$1/fd/0" ] || return 0 ;; esac
  while is_among "$parent" "$pids"; do
    is_shell "$parent" || is_appimage_runtime "$parent" || return 0
    read_process "$parent" || return 0
  done
  return 1
}

# Send one SIGTERM to each process of $unasked whose turn has come. A second can cut a save short.
ask_to_close() {
  ready='' later=''
  for pid in $unasked; do
    if is_closed_by_another "$pid"; then later="$later $pid"; else ready="$ready $pid"; fi
  done
  unasked=$later
  send_signal TERM "$ready"
  send_signal CONT "$ready"
}

# Close the processes that the given function lists. Set $killed to a message if that took force.
end_processes() {
  find_mark # once, instead of in each subshell
  killed='' unasked=$($1) limit=$(print_stop_timeout "$app")
  read_clock
  asked=$now
  while pids=$($1); [ -n "$pids" ]; do
    if ! has_lasted "$asked" $((limit + 1)); then
      ask_to_close
    elif [ -n "$unasked" ]; then # a child whose parent has passed nothing on gets a last second
      send_signal TERM "$unasked"
      unasked=
      sleep 1
    elif has_lasted "$asked" $((limit + PATIENCE_S)); then
      die "$name does not end: restart the machine"
    else
      killed="$name did not close within $limit s, and was killed"
      [ "$name" = browser ] || is_kiosk_app || # these lack that input
        killed="$killed: if it needs longer to save, raise stop_timeout"
      send_signal KILL "$pids"
    fi
    sleep 0.1
    read_clock
  done
}

# --- Starting the command and the probe, as the account

# An older AppImage also needs version 2 of the library, which current systems lack.
can_mount_appimage() {
  [ -w /dev/fuse ] && { has fusermount || has fusermount3; } || return
  ! head -c 200000 "$program" | grep -qaF libfuse.so.2 || /sbin/ldconfig -p | grep -qF libfuse.so.2
}

# Such a script names its Python by the path at which the venv was made.
is_venv_script() { [ -f "${program%/*}/../pyvenv.cfg" ] && head -n 2 "$program" | grep -qIE "^(#!|'+exec').*/python"; }

# Become the given command, in the app's folder and with its environment.
exec_in_folder() {
  if [ -d "$folder" ]; then cd "$folder" || exit; fi
  program=$1
  shift
  case $program in /*) ;; *) [ ! -f "$folder/$program" ] || program=$folder/$program ;; esac
  if [ -f "$program" ] && [ ! -x "$program" ]; then chmod u+x "$program"; fi
  set -- "$program" "$@"
  case $program in
    *.[Jj][Aa][Rr]) [ "$(head -c 2 "$program")" != PK ] || set -- java -jar "$@" ;;
    *.[Aa]pp[Ii]mage) can_mount_appimage || export APPIMAGE_EXTRACT_AND_RUN=1 ;;
    */bin/*) ! is_venv_script || set -- "${program%/*}/python" "$@" ;;
  esac
  # Nobody reads the terminal, so ask for neither colours nor a pager.
  export TERM=dumb NO_COLOR=1 PAGER=cat
  export PYTHONUNBUFFERED=1 # behind a pipe, or if there is no terminal
  # Firefox counts a quick restart as a crash, and after a few it refuses to start normally.
  export MOZ_DISABLE_AUTO_SAFE_MODE=1
  [ ! -e "$app/environment" ] || . "$app/environment"
  exec "$@"
}

execute() {
  # This process has the mark, so either root finds it, or it sees root's file.
  if is_blocked; then exit 0; fi
  if grep -qs '^hide_pointer=true' /etc/preflight/screen.sh; then eval "$(sh /etc/preflight/screen.sh settings)"; fi
  folder=
  . "$app/settings"
  exec_in_folder "$@"
}

# Succeed if the port, host:port or URL answers. No certificate is checked, since no data is trusted.
# shellcheck disable=SC2016 # bash expands its own arguments
answers() {
  case $1 in https://*) port=443 ;; *) port=80 ;; esac
  address=${1#*://}
  server=${address%%[/?#]*}
  path=${address#"$server"} server=${server##*@}
  case $server in
    *:*[0-9]) host=${server%:*} port=${server##*:} ;;
    *[!0-9]*) host=$server ;;
    *) host=localhost port=$server ;;
  esac
  bare_host=${host#\[}
  bare_host=${bare_host%\]}
  case $bare_host in localhost | 127.* | ::1 | 0.0.0.0 | "$(uname -n)") export no_proxy='*' ;; esac
  if [ "$address" = "$1" ]; then
    bash -c ': <"/dev/tcp/$0/$1"' "$bare_host" "$port"
  elif has curl; then
    case $(curl -qgks -m $((TRY_S > 1 ? TRY_S - 1 : 1)) -o /dev/null -w '%{http_code}' "$1") in [123]*) ;; *) false ;; esac
  else
    path=${path%%#*}
    printf 'GET /%s HTTP/1.0\r\nHost: %s\r\n\r\n' "${path#/}" "$server" | case $1 in
      https://*) openssl s_client -quiet -connect "$host:$port" | head -n 1 ;;
      *) bash -c 'exec 3<>"/dev/tcp/$0/$1" && cat >&3 && head -n 1 <&3' "$bare_host" "$port" ;;
    esac | grep -q '^HTTP/[0-9.]* [123]'
  fi
}

try_probe() {
  read_settings "$app"
  if [ -n "$probe" ]; then answers "$probe"; else eval "exec_in_folder $probe_command"; fi
}

# --- Faults of a running app

forget_window() { window_pid='' window_opened='' window_lost='' only_splash=true; }

# Succeed, and set $window_pid, if one of the given processes has a window.
find_window() {
  for window_pid in $1; do
    if has_window "$window_pid"; then
      window_program=$comm
      return 0
    fi
  done
  window_pid=
  return 1
}

# Replace $window_pid with the topmost of the given processes above it that is no script.
find_window_owner() {
  ancestor=$window_pid
  while read_process "$ancestor" && is_among "$parent" "$1"; do
    ancestor=$parent
    is_shell "$ancestor" || window_pid=$ancestor
  done
}

# Set $window_lost to the time since which an app that has shown a window has had none.
follow_window() {
  if [ -z "$code" ] && ! is_shell "$command_pid" && is_alive "$command_pid"; then
    if find_window "$command_pid"; then had_own_window=true; elif is_alive "$command_pid"; then forget_window; fi
  elif [ -z "$window_pid" ] || ! is_alive "$window_pid"; then
    members=$(successors)
    if find_window "$members"; then find_window_owner "$members"; fi
  fi
  if [ -n "$window_pid" ]; then
    [ -n "$window_opened" ] || log "process $window_pid has a window ($window_program)"
    window_opened=${window_opened:-$now} window_lost=''
    if [ -z "$code" ] || $handed_over; then window_cause="its window closed"; fi
    if has_lasted "$window_opened" $HEALTHY_S; then only_splash=false; fi
  elif [ -n "$probe$probe_command" ] && $never_passed; then
    forget_window
  elif [ -n "$window_opened" ]; then
    window_opened='' window_lost=$now
  fi
}

# Kill what is left of a try, and return its exit code.
end_probe() {
  ! is_alive "$probe_pid" || send_signal KILL "$probe_pid"
  find_mark probe
  send_signal KILL "$(print_marked)"
  tried_pid=$probe_pid probe_pid=''
  [ -z "$tried_pid" ] || wait "$tried_pid" 2>/dev/null
}

# Start a try, or collect its result. Set $probe_failed to the time since which none has passed.
follow_probe() {
  if [ -n "$probe_pid" ]; then
    if is_alive "$probe_pid" && ! has_lasted "$probe_tried" $((TRY_S + 1)); then return; fi
    end_probe
    case $? in
      0) probe_failed='' never_passed=false ;;
      126 | 127) probe_failed=${probe_failed:-$now} probe_fault="has a probe that cannot be run" ;;
      *) probe_failed=${probe_failed:-$now} probe_fault="fails its probe" ;;
    esac
  fi
  has_lasted "$probe_tried" $TRY_S || return
  find_mark probe
  setsid prlimit --locks="$mark:" $self try-probe "$name" </dev/null >/dev/null 2>&1 7>&- 8>&- 9>&- &
  probe_pid=$! probe_tried=$now
}

# Set $probe_failed if the browser's reports have stopped. Count looks, since the clock also runs
# during a suspend. Before the first report there is no file, and a restart would cure nothing.
follow_reports() {
  if read -r alive_at 2>/dev/null <"$PREFLIGHT_ALIVE" && [ "$alive_at" = "$last_alive_at" ]; then
    silent_looks=$((silent_looks + 1))
  else
    last_alive_at=$alive_at silent_looks=0 probe_failed=''
  fi
  [ $silent_looks -ge $SILENT_LOOKS ] || return 0
  probe_failed=${probe_failed:-$now} never_passed=false probe_fault="has stopped answering" probe_cause="it froze"
}

# Set $grade for a fault. Takes its beginning if any, its limit, and whether a slow start explains it.
grade_fault() {
  if [ -z "$1" ]; then grade=none
  elif $3 && ! has_lasted "$started" $SLOW_START_S; then grade=slow
  elif has_lasted "$1" "$2"; then grade=overdue
  elif has_lasted "$1" $FAULT_S; then grade=lasting
  else grade=brief
  fi
}

# Set $phase to the grade of the worst fault, or to "running". Set $fault and $fault_cause to match.
find_fault() {
  grade_fault "$window_lost" $WINDOW_S "$only_splash"
  window_grade=$grade
  grade_fault "$probe_failed" $PROBE_S "$never_passed"
  for phase in overdue lasting slow brief; do
    case $phase in
      "$window_grade") fault="has no window" fault_cause=$window_cause; return ;;
      "$grade") fault=$probe_fault fault_cause=$probe_cause; return ;;
    esac
  done
  phase=running fault=
}

# --- Updates of the browser

# Succeed if another file has taken the place of the program that browser.sh has started.
is_browser_replaced() {
  for pid in $(processes); do
    if ! read_process "$pid" || [ "$parent" != "$command_pid" ]; then continue; fi
    executable=$(readlink "/proc/$pid/exe")
    if [ ! -e "$executable" ] && [ -x "${executable% (deleted)}" ]; then return 0; fi
  done
  return 1
}

# Only root can open these locks, but the kernel lists the inodes of all that are held.
is_installing() {
  stat -c ':%i ' /var/lib/dpkg/lock-frontend /var/lib/dpkg/lock /var/lib/rpm/.rpm.lock 2>/dev/null |
    grep -qFf - /proc/locks
}

is_update_ready() { [ $((ticks % UPDATE_LOOKS)) = 0 ] && is_browser_replaced && ! is_installing && ! is_blocked; }

# --- Crashes, and the status file

forget_crashes() { crashes=0 crashed=0 unhealthy_until=0 last_cause='' early_exits=0 early_after=0; }
forgive_crashes() { forgiven=$((forgiven + crashes)); forget_crashes; }

# Takes the phase: "waiting" for a start, "running", a fault's grade, or "ending". Then what is amiss.
report() {
  line="$boot-$served $1 $started $crashes $crashed $unhealthy_until $last_cause|$token|$early_exits|$early_after|$2|$forgiven"
  if [ "$line" = "$reported" ] && [ -e "$state/$name.status" ]; then return; fi
  # Writing in place also works on a full disk. Readers take the first line.
  printf '%s\n' "$line" 2>/dev/null 1<>"$state/$name.status" && reported=$line
}

# The first hour begins once for each request or change, and not again after a reboot.
note_first_start() {
  read -r noted first_start 2>/dev/null <"$state/$name.first-start" && [ "$noted" = "$served$token" ] && return
  first_start=$(date +%s)
  echo "$served$token $first_start" 2>/dev/null >"$state/$name.first-start"
}

# A change to the machine may be the repair, so the app begins with a clean record. Call read_token first.
follow_change() {
  [ "${latest:-$token}" != "$token" ] || return 0
  [ "$crashes" = 0 ] || log "the machine has changed, so earlier crashes no longer count"
  read_clock
  token=$latest changed_at=$now delay=1 due=0
  forgive_crashes
  [ -z "$first_start" ] || note_first_start
}

count_crash() {
  if [ -n "$signed_in" ] && ! has_lasted "$signed_in" $SIGN_IN_S; then
    log "a crash so soon after the sign-in is not unhealthy by itself"
  elif [ $(($(date +%s) - first_start)) -lt $HOUR_S ] || { [ "$crashes" != 0 ] && ! has_lasted "$crashed" $HOUR_S; }; then
    unhealthy_until=$((now + HOUR_S))
  fi
  crashes=$((crashes + 1)) crashed=$now last_cause=$1 early_exits=0
}

# The browser outlives its page, so its extension reports those crashes. Each line has the uptime at
# which the page last answered, and the cause.
follow_page_crashes() {
  [ -s "$PREFLIGHT_CRASHES" ] && mv -f "$PREFLIGHT_CRASHES" "$PREFLIGHT_CRASHES.read" || return 0
  while read -r answered page_cause; do
    if [ "$answered" -lt "$changed_at" ]; then forgiven=$((forgiven + 1)); else count_crash "$page_cause"; fi
  done <"$PREFLIGHT_CRASHES.read"
}

# Record how the app has ended after the given number of seconds, and set the time of its next start.
schedule_restart() {
  if [ -n "$cause" ]; then
    count_crash "$cause"
    [ "$1" -lt $STABLE_S ] || delay=1
  elif [ "$1" -lt $HEALTHY_S ]; then
    early_exits=$((early_exits + 1)) early_after=$1
  else
    delay=1 early_exits=0
  fi
  log "next start in $delay s"
  due=$((now + delay))
  delay=$((delay * 2 > MAX_DELAY_S ? MAX_DELAY_S : delay * 2))
}

# --- The log

# Most programs hold their output back unless it goes to a terminal, and lose it in a crash. So open
# one on descriptor 7 that leads to the log. It does not control the app, so it never sends a SIGHUP.
open_terminal() {
  [ ! -t 7 ] || return 0
  exec 7>&1
  # tail waits without starting processes. The loop is for a tail that lacks --pid.
  keep_open="stty -opost; tty >&3; tail --pid=$$ -f /dev/null 2>/dev/null; while kill -0 $$ 2>/dev/null; do sleep 1; done"
  terminal=$(
    exec 2>/dev/null 8>&- 9>&-
    { SHELL=/bin/sh script -qc "$keep_open" /dev/null 3>&1 >&7 & } | timeout 20 head -n 1
  )
  [ ! -c "$terminal" ] || exec 7>"$terminal"
}

# Both names exist at every moment, for someone who fetches them.
rotate_log() {
  temporary=$state/.$name.$$
  { ln -f "$file" "$temporary" || cp "$file" "$temporary"; } && mv -f "$temporary" "$file.1"
  rm -f "$temporary"
  true >"$temporary" && mv -f "$temporary" "$file"
}

# dd passes output on at once, even without a newline, and returns after 1 MB at most.
# Without notrunc, the dd of uutils empties the log when its input ends.
write_log() {
  file=$state/$name.log
  while true >>"$file"; do
    [ "$(stat -c %s "$file")" -lt $LOG_BYTES ] || rotate_log
    case $({ LC_ALL=C dd bs=4000 count=250 conv=notrunc >>"$file"; } 2>&1) in '0+0 records in'*) return ;; esac
  done
  cat >/dev/null # the app must run even without a log
}

# If the log was deleted, end the dd that still writes to it. write_log then begins a new one.
reopen_log() {
  [ ! -e "$state/$name.log" ] || return 0
  for process in /proc/[0-9]*; do
    [ "$process/fd/0" -ef /proc/$$/fd/1 ] && grep -qx dd "$process/comm" && kill "${process#/proc/}"
  done
} 2>/dev/null

# --- The desktop session

prepare_gnome() {
  # A banner that appears before the app stays on top of it until someone touches the machine.
  gsettings set org.gnome.desktop.notifications show-banners false
  # GNOME starts in the overview, which shows the app as a thumbnail.
  (
    wait_for_gnome
    busctl --user set-property org.gnome.Shell /org/gnome/Shell org.gnome.Shell OverviewActive b false
  ) >/dev/null 2>&1 8>&- 9>&- &
  # A window that already fills the screen can end up off-centre after a rotation.
  grep -qs '^rotate=[1-9]' /etc/preflight/screen.sh || return 0
  for _ in $(seq 90); do
    [ ! -e "$XDG_RUNTIME_DIR/preflight-rotated-$PREFLIGHT_SESSION" ] || break
    sleep 1
  done
}

# Print commands that set the desktop's variables as in the given /proc/PID/environ.
print_exports() {
  wanted='DISPLAY|WAYLAND_DISPLAY|XAUTHORITY|XDG_\w+|DBUS_SESSION_BUS_ADDRESS|SWAYSOCK|LANG|LC_\w+|PATH'
  sed -znE "s/'/'\\\\''/g; s/^($wanted)=(.*)/export \1='\2'/p" "$1" | tr '\0' '\n'
}

# In a bare desktop, we may be the only process with its variables. The next app needs them too.
remember_session() {
  { print_exports /proc/$$/environ && echo "remembered=$boot-$PREFLIGHT_SESSION"; } >"$state/.session.$name" &&
    mv -f "$state/.session.$name" "$state/session"
}

# Take on the variables of the account's desktop, from its newest process or else from an earlier
# launcher in the same session. Fail if there is neither.
enter_session() {
  for display in WAYLAND_DISPLAY=. DISPLAY=:; do
    candidates=$(grep -lsz "^$display" /proc/[0-9]*/environ | sort -t/ -k3nr)
    for file in $candidates; do
      if [ ! -O "$file" ] || [ ! "${file%/*}/root$app" -ef "$app" ]; then continue; fi
      exports=$(print_exports "$file")
      (eval "$exports" && has_display) && eval "$exports" && return
    done
  done
  exports=$(cat "$state/session" 2>/dev/null)
  (eval "$exports" && has_display && [ "${remembered-}" = "$boot-$(session_id)" ]) && eval "$exports"
}

# --- The launcher, which runs as the account

is_my_app() { read_settings "$app" && { [ -z "$account" ] || [ "$(id -un)" = "$account" ]; }; }
has_launcher() { [ -e "$state/$name.lock" ] && ! flock -ns 0 <"$state/$name.lock"; }

# Set $reports to the folder for the apps' reports. Another account could have taken its name.
find_reports() {
  reports=/dev/shm/preflight-$(id -u)-$(stat -Lc %d-%i "$HOME") # containers may share /dev/shm
  [ -d "$reports" ] || mkdir -m 700 "$reports" 2>/dev/null
  if [ ! -O "$reports" ] || [ -L "$reports" ]; then reports=$state; fi
}

clean_up() {
  end_probe
  end_processes processes
  [ -z "$killed" ] || log "$killed"
}

leave_with_session() {
  session_lasts && return
  clean_up
  log "the desktop session has ended"
  exit 0
}

# Fail if the app has ended, and set $cause if that was a crash. Only a parent learns an exit code, so
# the end of the programs to which the command has handed over always counts as one.
is_up() {
  if [ -z "$code" ]; then
    is_alive "$command_pid" && return
    wait "$command_pid" 2>/dev/null
    code=$? exited=$now window_cause=''
    log "$program ended with exit code $code"
    [ $code = 0 ] || cause="exit code $code"
    if $had_own_window; then handover_from=$((now - HANDOVER_S)); fi
    [ $code = 0 ] && [ "$name" != browser ] && has_programs || return
    log "the processes that it started are still running"
  elif ! has_programs; then
    log "its last process has ended"
    if $handed_over; then cause=${window_cause:-its program ended}; fi
    return 1
  fi
  # What a stub leaves is the app. What a longer run leaves may only be slow to follow it.
  if [ $((exited - started)) -le $LINGER_S ] || has_lasted "$exited" $LINGER_S; then handed_over=true; fi
}

has_stopped_working() { [ -n "$window_lost" ] || { [ -n "$probe_failed" ] && ! $never_passed; }; }

# Look at the app once a second, until it has ended or a fault has lasted too long.
watch_app() {
  code='' cause='' handed_over=false had_own_window=false handover_from=''
  probe_tried=0 never_passed=true probe_fault="fails its probe" probe_cause="its probe failed" probe_failed=''
  last_alive_at='' silent_looks=0
  [ -z "$probe$probe_command" ] || probe_failed=$now
  forget_window
  while true; do
    find_fault
    report "$phase" "$fault"
    if [ "$phase" = overdue ] && ! is_blocked; then break; fi
    sleep 1
    ticks=$((ticks + 1))
    [ $((ticks % 5)) != 0 ] || leave_with_session
    read_clock
    # A crash from before a repair must not count after it. So read the token first, and accept it
    # only if the app still works. Otherwise "supervise" does, once the crash has been counted.
    read_token
    follow_page_crashes
    is_up || return
    [ ! -e "$PREFLIGHT_WAITING" ] || started=$now
    if has_lasted "$started" $HEALTHY_S; then early_exits=0; fi
    if [ "$name" != browser ]; then # whose script ends with its window
      follow_window
    elif is_update_ready; then
      log "an update has replaced the browser, so it is restarted"
      return
    else
      follow_reports
    fi
    [ -z "$probe$probe_command" ] || follow_probe
    has_stopped_working || follow_change
  done
  log "$name $fault, so it is restarted"
  cause=$fault_cause
  if [ "$window_grade" != overdue ]; then return
  elif $had_own_window; then
    log "$window_program had a window, and programs that had started less than $HANDOVER_S s before its end counted as" \
      "the app. Make them apps of their own for a quicker restart"
  else
    log "$window_program had a window, or had loaded the library for one. If it is the exhibit, end the script with" \
      "'exec PROGRAM' for a quicker restart. If it is only a tool, give the app a probe"
  fi
}

# Root is closing the app, and reports if it has to kill it. Take over only if root has gone.
wait_for_root() {
  deadline=$((now + $(print_stop_timeout "$app") + HOLD_S))
  while is_blocked && [ ! -e "$paused" ] && [ "$now" -lt $deadline ] && [ -n "$(processes)" ]; do
    sleep 0.2
  done
}

run_once() {
  [ -n "$first_start" ] || note_first_start
  reopen_log
  open_terminal
  find_reports # each time, since logind removes it when the account's previous session has ended
  export PREFLIGHT_REPORT="$reports/$name.page" PREFLIGHT_ALIVE="$reports/$name.alive"
  export PREFLIGHT_CRASHES="$reports/$name.crashes" PREFLIGHT_DETAILS="$reports/$name.details"
  rm -f "$PREFLIGHT_WAITING" "$PREFLIGHT_CRASHES" "$PREFLIGHT_REPORT" "$PREFLIGHT_ALIVE" "$PREFLIGHT_DETAILS" "$state/$name.page"
  log "starting $program"
  read_clock
  started=$now awaited=''
  find_mark
  # In our process group, a script that cleans up with "kill 0" would end the launcher too.
  setsid prlimit --locks="$mark:" $self execute "$name" <>/dev/null >&7 2>&7 7>&- 8>&- 9>&- &
  command_pid=$!
  watch_app
  lasted=$((now - started))
  report ending
  wait_for_root
  clean_up
  if is_blocked || has_new_request; then log "closed on request"; else schedule_restart $lasted; fi
}

is_server_ready() {
  [ -n "$wait_for" ] || return 0
  timeout $TRY_S $self try-wait-for "$name" </dev/null >/dev/null 2>&1 7>&- 8>&- 9>&- && return
  [ -n "$awaited" ] || log "waiting for $wait_for"
  awaited="waits for $wait_for"
  return 1
}

# Takes the uptime of the sign-in, if that is what has started the launcher.
supervise() {
  read_request
  read_token
  served=$request signed_in=$1 token=$latest
  delay=1 due=0 ticks=0 started=0 first_start='' reported='' awaited='' probe_pid='' forgiven=0 changed_at=0
  export PREFLIGHT_WAITING="$state/$name.waiting" # browser.sh creates it while it waits for its server
  export PREFLIGHT_RESTARTED="$state/$name.restarted"
  forget_crashes
  remember_session
  is_my_app || exit 0
  clean_up # after a launcher that was killed
  log "supervising $name"
  while [ -e "$app/settings" ]; do
    leave_with_session
    # Begin again with the current settings, and the current version of this file.
    if has_new_request; then exec $self supervise "$name"; fi
    read_token
    follow_change
    report waiting "$awaited"
    # Root writes a request before it lifts a block, so look for one again.
    if ! is_blocked && [ "$now" -ge $due ] && is_server_ready && ! has_new_request; then run_once; else sleep 0.5; fi
  done
}

# Become the only launcher of this app, after that of an earlier session has ended.
launch() {
  # The browser's lock is the one that the loop of release 0.4.0 holds.
  if [ "$name" = browser ]; then claim_session browser; else claim_session "app-$name"; fi
  if true >>"$state/$name.lock"; then
    exec 8>>"$state/$name.lock"
    flock 8
  fi
  rm -f "$state/$name.status" "$state/$name.restarted"
  case $XDG_CURRENT_DESKTOP in *GNOME*) prepare_gnome ;; esac
  read_clock
  if [ "$1" = run ]; then supervise "$now"; else supervise ''; fi
}

launch_with_log() {
  is_my_app || exit 0
  (umask 077 && mkdir -p "$state")
  $self launch "$name" "$verb" 2>&1 | write_log
}

# --- Health, as the account

duration() {
  if [ "$1" -lt 120 ]; then echo "$1 s"
  elif [ "$1" -lt 7200 ]; then echo "$(($1 / 60)) min"
  elif [ "$1" -lt 172800 ]; then echo "$(($1 / 3600)) h"
  else echo "$(($1 / 86400)) d"
  fi
}

# Set what "report" wrote, and fail if that is outdated. Earlier launchers write only the first fields.
read_report() {
  line=$(head -n 1 "$state/$name.status" 2>/dev/null)
  IFS='|' read -r record token early_exits early_after fault forgiven <<END
$line
END
  read -r served phase started crashes crashed unhealthy_until last_cause <<END
$record
END
  case $phase in windowless | closed) phase=slow fault="has no window" ;; esac
  read_token
  forgiven=${forgiven:-0}
  if [ -z "$crashed" ]; then forget_crashes
  elif [ -z "$early_exits" ]; then early_exits=0
  elif [ "${latest:-$token}" != "$token" ]; then forgive_crashes # as the launcher is about to
  fi
  read_request
  [ "$served" = "$boot-$request" ]
}

# Judge a running browser by its extension's report: an uptime, a state since then, and any cause.
# Set $page to "shown", "failed", "unwatched", or "due" while there is reason to wait for it.
assess_page() {
  if [ -e "$state/$name.page" ]; then reports=$state; else find_reports; fi # an earlier launcher uses the disk
  read -r page_since page page_cause 2>/dev/null <"$reports/$name.page"
  if [ "$page" = required ] && [ -e "$reports/$name.alive" ]; then page=awaited; fi
  case $page in required | awaited | loading) has_lasted "$page_since" $PAGE_S || page=due ;; esac
  case $page in
    shown) ;;
    due) verdict=starting problem="has not drawn its page yet" ;;
    required) verdict=unhealthy problem="has not reported since its start: look at its screen and its log" page=failed ;;
    loading) verdict=unhealthy problem="has not drawn its page" page=failed ;;
    failed) verdict=unhealthy problem="shows an error instead of its page ($page_cause)" ;;
    *) page=unwatched ;;
  esac
}

# Set $verdict, $problem if something is amiss, $uptime if the app runs, and the count of crashes.
assess() {
  verdict=starting problem='' uptime='' page=''
  has_launcher || verdict=not-running
  if [ $verdict = not-running ] || ! read_report; then
    forget_crashes
    forgiven=0
    return
  fi
  read_clock
  problem=$fault
  case $phase in running | brief | slow | lasting | overdue) has_programs && uptime=$((now - started)) ;; esac
  case $phase in
    running | brief) [ "${uptime:--1}" -lt $HEALTHY_S ] || verdict=healthy ;;
    lasting | overdue) verdict=unhealthy ;;
  esac
  if [ "$now" -lt "$unhealthy_until" ]; then
    verdict=unhealthy problem="has crashed $crashes times ($last_cause)" # no age, since this text is stored
    [ "$crashes" != 1 ] || problem="has crashed in its first hour ($last_cause)"
  elif [ "$early_exits" -ge 3 ]; then
    verdict=unhealthy problem="keeps ending: it exited with 0 after $early_after s, $early_exits times in a row"
  elif [ "$name" = browser ] && [ $verdict = healthy ]; then
    assess_page
  fi
}

# Pass on short lines of valid UTF-8, without the characters that control a terminal or end a line.
plain_lines() {
  cut -b -500 | iconv -c -f UTF-8 -t UTF-16LE | iconv -f UTF-16LE -t UTF-8 | # glibc's UTF-8 goes beyond Unicode
    LC_ALL=C sed -E 's/[[:cntrl:]]|\xc2[\x80-\x9f]|\xe2\x80[\xa8-\xae]//g'
} 2>/dev/null

print_details() {
  find_reports
  [ ! -f "$reports/$name.details" ] || head -n 2 "$reports/$name.details"
}

# Print a line each: the verdict with its figures, its reason, and a running app's details and remark.
own_status() {
  assess
  read_clock
  echo "$verdict ${uptime:-null} $crashes $forgiven $((now - crashed)) $last_cause"
  case $verdict:$uptime in
    not-running:*) if enter_session; then problem="it has no launcher: run 'preflight-app start $name'"; fi ;;
    healthy:*) [ "$page" != unwatched ] || problem="page not watched" ;;
    starting:) problem=${problem:-waits for its start} ;;
    starting:*) problem=${problem:-has been up for less than $HEALTHY_S s} ;;
  esac
  printf '%s\n' "$problem" | sed 's|//[^/]*@|//|' # without a password
  [ -z "$uptime" ] || print_details
}

# Print the app's last three distinct lines since its deploy or sign-in, as one short and plain line.
print_last_output() (
  export LC_ALL=C
  stamp='[0-9-]{10} [0-9:]{8} preflight: '
  tail -c 50000 "$state/$name.log" | tr '\r\t' '\n ' | tac | sed -E "/${stamp}supervising /,\$d; s/$stamp.*//; \\|^$self: |d" |
    sed -E 's/\x1b\[[0-9;?]*[A-Za-z]|\xc2[\x80-\x9f]|[[:cntrl:]]//g; s/^ +| +$//g' | cut -b -250 |
    awk '$0 != "" && !seen[$0]++ && ++count <= 3 { text = $0 (count > 1 ? " | " text : "") } END { printf "%s", text }' |
    tail -c 250 | iconv -c -f UTF-8 -t UTF-8
) 2>/dev/null

fail_health() {
  output=$(print_last_output)
  [ -z "$output" ] || die "$name $1; last output: $output"
  die "$name $1: see $state/$name.log"
}

fail_without_launcher() {
  [ -z "$(old_loops)" ] || die "$name was started by an earlier release: run 'preflight-app restart $name'"
  if enter_session; then die "$name is not running: run 'preflight-app start $name'"; fi
  die "$name is not running: it starts when $USER next signs in"
}

own_health() {
  find_mark # once, instead of in each subshell
  read_clock
  began=$now failed_at=''
  while ! is_blocked; do
    assess
    if [ $verdict = healthy ] && [ -z "$problem" ]; then
      remark=$(print_details | sed 1d | plain_lines)
      printf '%s\n' "$name has been running for $uptime s${remark:+; $remark}"
      [ -z "$remark" ] || warn app_remark "$name: $remark" # a report leaves out the message of a check that passes
      return
    elif [ $verdict = not-running ]; then
      if [ "$now" -ge $BOOT_S ] || has_lasted "$began" $PATIENCE_S; then fail_without_launcher; fi
    elif [ "$page" = failed ]; then
      # An apply may just have brought the server back. The browser's own output would explain nothing.
      failed_at=${failed_at:-$now}
      if has_lasted "$failed_at" $REPAIR_S; then die "$name $problem"; fi
    elif [ $verdict = unhealthy ] || { [ "$page" != due ] && has_lasted "$began" $PATIENCE_S; }; then
      fail_health "${problem:-does not stay up}"
    fi
    sleep 1
  done
  die "$name is $reason"
}

# --- Copies of an app that no launcher has started, as root

# Print the ID of each process that uses the folder without a launcher.
list_outsiders() {
  read_settings "$app/next" && [ -d "$folder" ] || return 0
  [ ! "$folder" -ef "$(getent passwd "$account" | cut -d: -f6)" ] || return 0 # all of a desktop runs there
  real=$(realpath "$folder")
  {
    find /proc/[0-9]*/exe /proc/[0-9]*/cwd -maxdepth 0 -printf '%h/ %l/\n' | grep -F " $real/"
    grep -lF "$real/" /proc/[0-9]*/cmdline
  } | cut -d/ -f3 | sort -nu | while read -r pid; do
    grep -q '^Max file locks  *unlimited' "/proc/$pid/limits" && [ "/proc/$pid/root$app" -ef "$app" ] && echo "$pid"
  done
} 2>/dev/null

# Write command lines alike, however they spell their paths.
plain_words() {
  FOLDER=$folder awk '{
    while (at = index($0, ENVIRON["FOLDER"])) $0 = substr($0, 1, at - 1) "." substr($0, at + length(ENVIRON["FOLDER"]))
    $0 = " " $0
    gsub(/[ \t](\.|(\/usr)?(\/local)?\/(bin|games))\//, " ")
    $1 = $1
    print
  }'
}

# Succeed if the process runs the app's command. An editor or a terminal in the folder does not.
is_copy() {
  case $program in /*) file=$program ;; *) file=$folder/$program ;; esac
  [ ! "/proc/$1/exe" -ef "$folder/${program#"$folder"/}" ] || return 0
  # dash has its script open on descriptor 10, and bash on 255.
  is_shell "$1" && { [ "/proc/$1/fd/10" -ef "$file" ] || [ "/proc/$1/fd/255" -ef "$file" ]; } && return
  words=$(tr '\0\n' '  ' <"/proc/$1/cmdline" | plain_words)
  ours=$(printf '%s\n' "$command_line" | plain_words)
  [ "$words" = "$ours" ] || [ "$words" = "java -jar $ours" ]
}

family() {
  echo "$1"
  for child in $(pgrep -P "$1"); do family "$child"; done
}

# Print the processes of the copies that were started by hand, unless ours could not take their place.
# A copy that has started us, as through an update button, stays.
list_copies() (
  [ ! -e "$app/stopped" ] && read_settings "$app/next" && pgrep -u "$account" >/dev/null || exit 0
  for copy in $(list_outsiders); do
    is_copy "$copy" && ! is_among $$ "$(family "$copy")" && family "$copy"
  done | sort -nu
) 2>/dev/null

remaining_copies() { for copy in $copies; do is_alive "$copy" && echo "$copy"; done; }

close_copies() {
  copies=$(list_copies)
  [ -n "$copies" ] || return 0
  close_and_report remaining_copies
  warn app_other_copy "closed a copy of $name that preflight did not start: if it has an autostart, remove that"
}

# Warn of a program that may be a copy, but is not safe to close, or has come back.
warn_of_other_copy() {
  read_settings "$app/next" || return 0
  real=$(realpath -m "$folder") executable=$(find_in_path)
  for pid in $(list_outsiders); do
    if is_shell "$pid" || ! read_process "$pid"; then continue; fi
    case $(readlink "/proc/$pid/exe") in
      "$real"/*) ;;
      *) [ "/proc/$pid/exe" -ef "$executable" ] || has_window "$pid" || continue ;;
    esac
    warn app_other_copy "$comm also runs from $folder: if it is an old copy of $name, close it and remove its autostart"
    return
  done
}

# --- New settings and builds, as root

has_new_settings() {
  for file in settings environment; do
    if [ -e "$app/next/$file" ] && [ "$(cat "$app/next/$file")" != "$(cat "$app/$file" 2>&1)" ]; then return 0; fi
  done
  return 1
}

adopt_settings() {
  has_new_settings || return 0
  for file in environment settings; do
    cp -p "$app/next/$file" "$app/$file.new" && sync "$app/$file.new" && mv -f "$app/$file.new" "$app/$file" || exit
  done
}

find_in_path() (PATH=$PATH:/snap/bin:/usr/games && command -v "$program")
is_in_path() { [ -f "$(find_in_path)" ]; }
has_crlf() { head -c 256 "$folder/$program" 2>/dev/null | head -n 1 | grep -aq "^#!.*$(printf '\r')"; }

has_program() {
  read_settings "$app/next" || return 0
  ! has_crlf && { [ -f "$folder/$program" ] || is_in_path; }
}

# Print where a build has to put the program, unless the machine has it elsewhere.
print_program() {
  read_settings "$app/next" || return 0
  case $program in
    /*) realpath -ms "$program" ;;
    *) is_in_path || realpath -ms "$(realpath -m "$folder")/$program" ;;
  esac
}

require_program() {
  has_program && return
  if has_crlf; then die "$program has Windows line endings: save it with LF"; fi
  advice="check command"
  for file in "$folder"/*/"$program"; do
    [ ! -f "$file" ] || advice="it is at $file, so correct command, or raise strip_components for an archive"
  done
  die "$program is neither in $folder nor in the PATH: $advice"
}

# A missing tool would look like a server that never answers.
require_client() {
  for address in $wait_for $probe; do
    case $address in http*://*) has curl && continue ;; esac
    case $address in https://*) has openssl || die "$name cannot try $address: install curl" ;; esac
    has bash || die "$name cannot try $address: install bash"
  done
}

# Print what an app with these settings runs. A program in its folder counts by its content.
fingerprint() (
  read_settings "$1" || exit
  printf '%s\n' "$account" "$command_line"
  cat "$1/environment"
  cksum <"$folder/$program" || [ ! -d "$folder" ] || printf '%s\n' "$folder"
) 2>/dev/null

# A build's line ends with its digest. A new app has none before its first swap has ended.
has_other_build() {
  read -r our_build <"$app/build" && read -r its_build <"$1/build" && [ "${our_build##* }" != "${its_build##* }" ]
} 2>/dev/null

# Succeed, and set $twin, if this app is new and runs the same as another, as after a rename.
has_twin() {
  [ ! -e "$app/settings" ] && ours=$(fingerprint "$app/next") || return
  for twin in $(app_names); do
    if [ "$(fingerprint "$apps/$twin")" = "$ours" ] && ! has_other_build "$apps/$twin"; then return 0; fi
  done
  return 1
}

refuse_twin() {
  has_twin || return 0
  read_settings "$apps/$twin"
  die "$name would be a second copy of $twin: to rename it, first give $twin 'state: absent'," \
    "and give $name 'folder: $folder'; to run both, give them different args or environment"
}

# A build that was packed on Windows has no executable bits. Give them to the scripts and programs
# that the swap has brought. head prints a line with each file's name, and then its first bytes.
make_programs_executable() {
  read_settings "$app/next" || return 0
  find -H "$folder" -type f ! -perm -u+x -cnewer "$app/held" -exec head -vc4 {} + |
    LC_ALL=C sed -nE '/^==> (.*) <==$/ { s//\1/; h; d }; /^(#!|\x7fELF)/ { g; p }' |
    xargs -rd '\n' setpriv --reuid="$account" --regid="$(id -g "$account")" --init-groups chmod u+x --
} 2>/dev/null

# --- The app's account, as root

# A browser may be for all accounts. Then the one that runs it counts.
find_account() {
  read_settings "$app" || return
  [ -z "$account" ] || return 0
  pid=$(pgrep -nf "$self (run|join) $name\$") && account=$(stat -c %U "/proc/$pid")
}

# Run a verb as the app's account. Further arguments are a command that runs it.
as_account() {
  task=$1
  shift
  find_account || return
  entry=$(getent passwd "$account") # name:password:uid:gid:comment:home:shell
  group=${entry#*:*:*:} home=${entry#*:*:*:*:*:}
  group=${group%%:*} home=${home%%:*}
  "$@" setpriv --reuid="$account" --regid="$group" --init-groups \
    env -i HOME="$home" USER="$account" LOGNAME="$account" PATH=/usr/local/bin:/usr/bin:/bin $self "$task" "$name"
}

# An account that is already signed in gets its launcher now, detached from our connection.
start_launcher() {
  [ -z "$(old_loops)" ] && as_account lacks-launcher || return 0
  if [ -S /run/systemd/private ]; then
    set -- systemd-run --quiet --collect --description="Launcher of $name"
    if kiosk_hides_paths; then set -- "$@" -p "$hidden"; fi
    # If the kernel kills the app for memory, systemd would end the launcher too. Before 243, it lacks this option.
    as_account join "$@" -p OOMPolicy=continue 2>/dev/null || as_account join "$@" || exit
  else
    as_account join setsid -f </dev/null >/dev/null 2>&1
  fi
  read_clock
  began=$now
  until as_account has-launcher; do
    read_clock
    if has_lasted "$began" $PATIENCE_S; then die "the launcher of $name did not start: restart the machine"; fi
    sleep 0.2
  done
}

# --- Holds, as root

app_names() { ls $apps 2>/dev/null; }
write() { echo "$2" >"$app/$1.new" && mv -f "$app/$1.new" "$app/$1" || exit; }

# During a pause, an app that we closed would not come back.
refuse_if_paused() { [ ! -e "$paused" ] || die "$name is paused: run 'preflight-app resume' first"; }

# The loop of release 0.4.0 has no mark, and ignores our files until its browser ends.
old_loops() {
  [ "$name" = browser ] || return 0
  for pid in $(pgrep -xf '(/bin/)?sh /etc/preflight/browser.sh( again)?'); do
    if [ "/proc/$pid/root$app" -ef "$app" ]; then echo "$pid"; fi
  done
}

close_and_report() {
  end_processes "$1"
  [ -n "$killed" ] || return 0
  warn app_killed "$killed"
  log "$killed" | as_account append-to-log 2>/dev/null || true
}

close_app() {
  close_and_report processes
  for second in $(seq 0 $PATIENCE_S); do
    loops=$(old_loops | paste -sd,)
    [ -n "$loops" ] || return 0
    if [ "$second" = 0 ]; then pkill -P "$loops"; elif [ "$second" -gt $CLOSE_S ]; then pkill -KILL -P "$loops"; fi
    sleep 1
  done
  die "$name does not end: restart the machine"
}

# The apps of one folder are closed in turn, so the hold allows for the time that each may take.
block() {
  read_clock
  deadline=$((now + HOLD_S))
  for each in $(app_names); do deadline=$((deadline + $(print_stop_timeout "$apps/$each"))); done
  write held "$boot $deadline"
}

hold() { block; close_app; }

# A cancel leaves us one second. That is too short for "release", which would also signal an app that
# is still saving. So let the hold expire soon. Its file stays, and "start" later finishes the job.
shorten_hold() {
  read -r held_boot held_until 2>/dev/null <"$app/held" || return 0
  read_clock
  deadline=$((now + NOTICE_S))
  [ -z "$(processes)" ] || deadline=$((deadline + $(print_stop_timeout "$app")))
  [ "$held_until" -le $deadline ] || write held "$held_boot $deadline"
}

# Succeed if this app's folder, its command or an argument lies in the given folder.
runs_from() (
  given=$(realpath -ms "$1") real=$(realpath -m "$1")
  read_settings "$app" && . "$app/settings" # the second sets our arguments
  if [ -d "$folder" ]; then cd "$folder" || exit; fi
  for word in "$folder" "$@"; do
    case " $word " in *[\ =:,\"\']"$given"[/\ :,\;\"\']*) exit 0 ;; esac
    case $(realpath -m -- "${word#file://}")/ in "$real"/*) exit 0 ;; esac
  done
  exit 1
) 2>/dev/null

# Call a function for each other app that runs from this one's folder, and is not stopped.
for_neighbours() {
  read_settings "$app/next" && [ -n "$folder" ] || return 0
  swapped=$folder own=$name failed=0
  for name in $(app_names); do
    app=$apps/$name
    if [ "$name" != "$own" ] && [ -e "$app/settings" ] && [ ! -e "$app/stopped" ] && runs_from "$swapped"; then
      ("$1") || failed=1
    fi
  done
  name=$own app=$apps/$own
  return $failed
}

# Block all before closing any, since one may not survive the end of another.
hold_folder() {
  [ -e "$app/stopped" ] || refuse_if_paused
  for_neighbours refuse_if_paused && for_neighbours block && hold && close_copies && for_neighbours close_app
}

release() {
  close_and_report processes # in case the hold has expired
  write request "$(cat /proc/sys/kernel/random/uuid)"
  rm -f "$app/held"
  start_launcher
}

release_if_held() { [ ! -e "$app/held" ] || release; }

# --- Control, as root

describe() {
  if is_blocked; then echo "$name is $reason"
  elif as_account has-launcher; then echo "$name is started"
  else echo "$name starts when ${account:-someone} next signs in"
  fi
}

start() {
  refuse_if_paused
  require_program
  require_client
  refuse_twin
  close_copies
  [ -e $changed ] || install -m 666 /dev/null $changed # the controller's login may not be root
  if [ "$verb" = start-afresh ] || [ -e "$app/stopped" ] || [ -e "$app/held" ] || has_new_settings; then
    hold
    adopt_settings
    rm -f "$app/stopped"
    release
  else
    start_launcher
  fi
  describe
}

print_declared_stop() { grep -qsx declared "$app/stopped" && echo "$name is stopped, as the playbook says"; }

# next/ may hold the settings for a build that has not arrived, so keep the current ones.
restart() {
  print_declared_stop && return
  [ ! -e "$app/stopped" ] || die "$(describe)"
  [ -e "$app/settings" ] || die "$name has not been started"
  refuse_if_paused
  hold
  close_copies
  release
  describe
}

is_started() {
  [ ! -e "$paused" ] && [ -e $changed ] && [ -z "$(list_copies)" ] || return
  [ ! -e "$app/stopped" ] && [ ! -e "$app/held" ] && has_program && ! has_new_settings && ! as_account lacks-launcher
}

health() {
  if print_declared_stop; then return
  elif find_account; then as_account own-health
  else die "$name has not been started"
  fi
}

# A folder without settings is no app: sync may have left only the label of a build there.
health_of_all() {
  require_root
  has_checked=false
  for name in $(app_names); do
    app=$apps/$name
    if { [ ! -e "$app/settings" ] && [ ! -e "$app/next/settings" ]; } || print_declared_stop; then continue; fi
    health || exit
    has_checked=true
  done
  $has_checked || die "this machine has no app that should run: apply a playbook that starts one"
}

require_root() {
  [ "$(id -u)" = 0 ] || die "'preflight-app $verb' needs root: use become or sudo"
  umask 022
  cd /
}

control() {
  case $name in '' | *[!A-Za-z0-9_-]*) false ;; *) [ -d "$app" ] ;; esac ||
    die "there is no app '$name'; this machine has: $(app_names | paste -sd' ' | grep . || echo none)"
  require_root
  # These end their own hold. After "hold", only the caller knows whether the app's files are whole.
  case $verb in start | start-afresh | restart | remove) trap 'trap "" TERM; shorten_hold; exit 143' TERM ;; esac
  case $verb in
    start | start-afresh) start ;;
    restart) restart ;;
    stop) [ -e "$app/stopped" ] || write stopped ''; close_app; echo "stopped $name" ;;
    remove) hold; rm -f "$app/settings"; rm -rf "$app" && echo "removed $name" ;;
    health) health ;;
    is-started) is_started && describe ;;
    program) print_program ;;
    processes) processes ;;
    other-copies) warn_of_other_copy ;;
    hold) hold_folder ;;
    shorten-hold) shorten_hold; for_neighbours shorten_hold ;;
    release) make_programs_executable; release_if_held; for_neighbours release_if_held ;; # after a failed swap
    renew)
      make_programs_executable
      if has_program && ! has_twin; then adopt_settings; fi
      release
      for_neighbours release_if_held ;;
  esac
}

# --- Status, as root

read_status() {
  app=$apps/$name declared=false
  { read -r verdict uptime crashes forgiven ago last_cause; read -r why; read -r details; read -r remark; } <<END
$(as_account own-status 2>/dev/null | plain_lines)
END
  # The account wrote these, and some shells run commands that they find in arithmetic.
  case ${uptime#null}$crashes$forgiven$ago in '' | *[!0-9]*) verdict=not-running uptime=null crashes=0 forgiven=0 ;; esac
  case $verdict in *[!a-z-]*) verdict=not-running ;; esac
  [ -e "$app/settings" ] || why="its first apply has not started it yet"
  [ "$verdict" != not-running ] || why=${why:-its account is not signed in}
  if is_blocked; then
    case $reason in
      stopped*) verdict=stopped why="by hand${reason#stopped}" ;;
      paused*) verdict=paused why=${reason#paused } ;;
      *) verdict=updating why=$reason ;;
    esac
  fi
  if grep -qsx declared "$app/stopped"; then declared=true why="as the playbook says"; fi
  build=$(head -n 1 "$app/build" 2>/dev/null | tr -d '\000-\037\177')
}

json_text() { if [ -n "$1" ]; then printf '%s' "$1" | sed 's/["\\]/\\&/g; s/^/"/; s/$/"/'; else echo null; fi; }

status_objects() {
  for name in $(app_names); do
    read_status
    [ "$crashes" != 0 ] || ago=null
    printf '{"name":"%s","state":"%s","build":%s,' "$name" "$verdict" "$(json_text "$build")"
    printf '"reason":%s,"is_declared":%s,' "$(json_text "$why")" "$declared"
    [ -z "$details$remark" ] || printf '"details":%s,"remark":%s,' "$(json_text "$details")" "$(json_text "$remark")"
    printf '"uptime_s":%s,"crashes":%s,"forgiven_crashes":%s,' "$uptime" "$crashes" "$forgiven"
    printf '"last_crash_s_ago":%s,"last_crash_cause":%s}\n' "$ago" "$(json_text "$last_cause")"
  done
}

status_rows() {
  printf 'APP\tSTATE\tUPTIME\tCRASHES\tBUILD\tREASON\n'
  for name in $(app_names); do
    read_status
    if [ "$uptime" = null ]; then uptime=-; else uptime=$(duration "$uptime"); fi
    [ "$crashes" = 0 ] || crashes="$crashes, last $(duration "$ago") ago"
    [ "$forgiven" = 0 ] || crashes="$crashes, and $forgiven before a change"
    printf '%s\t%s\t%s\t%s\t%s\t%s\n' "$name" "$verdict" "$uptime" "$crashes" "${build:--}" "${why:--}"
    for note in "$details" "$remark"; do [ -z "$note" ] || printf '  %s\n' "$note"; done
  done
}

# A line without columns is a note on the row above it.
align_columns() {
  awk -F '\t' '
    NF == 1 { cell[rows, 6] = cell[rows, 6] "\n" $0; next }
    { rows++; for (i = 1; i <= 6; i++) { cell[rows, i] = $i; if (length($i) > width[i]) width[i] = length($i) } }
    END { for (n = 1; n <= rows; n++) { for (i = 1; i < 6; i++) printf "%-" width[i] "s  ", cell[n, i]; print cell[n, 6] } }'
}

status() {
  case $* in '' | --json) ;; *) die "'preflight-app status' lists all apps, and takes only --json" ;; esac
  require_root
  if [ "$1" = --json ]; then printf '[%s]\n' "$(status_objects | paste -sd,)"
  elif [ -z "$(app_names)" ]; then echo "this machine has no apps"
  else status_rows | align_columns
  fi
  if [ $# = 0 ]; then print_kiosk_outputs; fi
}

# --- The verbs

case $verb in
  start | start-afresh | restart | stop | remove | is-started) control ;;
  health) if [ $# = 1 ]; then health_of_all; else control; fi ;;
  program | processes | other-copies | hold | shorten-hold | release | renew) control ;;
  status) shift; status "$@" ;;
  pause | resume)
    [ -z "$name" ] || die "'preflight-app $verb' acts on all apps: leave out the name"
    [ "$verb" = pause ] || exec rm -df "$paused"
    mkdir -p "$paused" && echo "an app that you close stays closed until the next boot, or 'preflight-app resume'" ;;
  # The rest run as the account. Running launchers of earlier releases call supervise and execute too.
  run) launch_with_log ;;
  join) cd "$HOME" || cd /; enter_session && launch_with_log ;;
  launch) launch "$3" ;;
  supervise) # after a request, which makes browser.sh empty the cache
    [ "$name" != browser ] || touch "$state/$name.restarted"
    supervise '' ;;
  execute) execute "$@" ;;
  try-probe) try_probe ;;
  try-wait-for) read_settings "$app" && answers "$wait_for" ;;
  append-to-log) cat >>"$state/$name.log" ;;
  has-launcher) has_launcher ;;
  lacks-launcher) ! has_launcher && enter_session ;;
  own-health) own_health ;;
  own-status) own_status ;;
  *) die "usage: preflight-app start|stop|restart NAME, preflight-app health [NAME], preflight-app status [--json], or preflight-app pause|resume" ;;
esac
