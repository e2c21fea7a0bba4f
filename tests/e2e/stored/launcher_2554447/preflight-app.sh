#!/bin/sh
# Written by preflight/linux-desktop. Keeps apps running in a desktop, and controls them.
#
# The desktop starts one launcher for each app, with "run". Root never talks to a launcher. It
# changes these files in /etc/preflight/apps/NAME, which the launcher reads every second:
#
#   settings, environment   how the app is started
#   next/                   the same two, as the action wrote them. They take effect with the new
#                           build, so the old one keeps its command during a long upload
#   stopped                 the app must not run
#   held                    the same during a swap, up to a deadline in case the controller is lost
#   request                 changes whenever the app is to start afresh
#   build                   a line that names the build, for "status"
#
# The launcher keeps its log, its status, a lock and the desktop's variables in the account's
# ~/.local/state/preflight. Root reads none of them. The count of crashes lives and ends with the
# launcher, so whatever a shutdown or a sign-out does to the app is forgotten.
#
# An app's processes are recognised by a mark: their limit of file locks, which Linux hands down to
# every child but does not enforce. Other marks get lost: a stub's child changes its parent, a daemon
# its session, and Chromium and Electron leave their cgroup and overwrite their environment.

CLOSE_S=5         # from SIGTERM to SIGKILL
HEALTHY_S=15      # at this age an app is up, and exit code 0 is no crash
STABLE_S=60       # by this age an app has opened its window; an earlier crash delays the next start
HOUR_S=3600       # of the health rule
WINDOW_S=30       # behind a script, from the end of one window to the next
SERVER_S=20       # for a script's server to listen again
RECOVERY_S=5      # at this age, a script's program has replaced one that failed
MAX_DELAY_S=60
HOLD_S=300
PATIENCE_S=120    # for a launcher or an app to come up
BOOT_S=600        # up to this uptime, a sign-in may still be on its way
LOG_BYTES=2000000

. /etc/preflight/session.sh
self=/usr/local/bin/preflight-app apps=/etc/preflight/apps
verb=$1 name=$2
app=$apps/$name state=$HOME/.local/state/preflight
read -r boot </proc/sys/kernel/random/boot_id
read -r machine 2>/dev/null </etc/machine-id # tells a container's apps from ours
paused=/tmp/preflight-paused-$machine-$boot

die() { printf '%s\n' "$*" >&2; exit 1; }
refuse_name() { [ -z "$name" ] || die "'preflight-app $verb' acts on all apps: leave out the name"; }
read_clock() { IFS=. read -r now _ </proc/uptime; }
read_request() { read -r request 2>/dev/null <"$app/request" || request=none; }

read_settings() {
  account= folder= program= command_line=
  [ -e "$1/settings" ] && . "$1/settings" && program=$1 command_line=$*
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

# --- An app's processes

is_alive() {
  kill -0 "$1" 2>/dev/null && read -r stat 2>/dev/null <"/proc/$1/stat" || return
  case ${stat##*) } in Z*) return 1 ;; esac
}

mark() {
  sum=$(echo "$machine $name" | cksum)
  echo $((${sum% *} % 1000000000 + 1000000000))
}

processes() {
  for file in $(grep -ls "^Max file locks  *$(mark) " /proc/[0-9]*/limits); do
    file=${file%/limits}
    ! is_alive "${file#/proc/}" || echo "${file#/proc/}"
  done
}

# Wayland lists no windows, so go by the libraries. A process that hides them may have a window.
has_window() {
  grep -qsE '/lib(X11|xcb|wayland-client)[.-]' "/proc/$1/maps" || { [ $? = 2 ] && is_alive "$1"; }
}

# Set $comm, $parent, $pages of memory and $birth, a number that sorts processes by their start.
read_process() {
  read -r stat 2>/dev/null <"/proc/$1/stat" || return
  comm=${stat#*(}
  comm=${comm%)*}
  set -- "$1" ${stat##*) }
  parent=$3 birth=$((${21} * 4194304 + $1)) pages=${23}
}

is_shell() {
  for shell in sh bash dash zsh; do
    [ ! "/proc/$1/exe" -ef /bin/$shell ] || return 0
  done
  return 1
}

# These two go by $comm.
is_reporter() {
  case $comm in *[Cc]rash*pad* | *[Cc]rash*[Hh]and* | *[Cc]rash*[Hh]elp* | *[Cc]rash*[Rr]eport* | dbus-*) return ;; esac
  return 1
}

is_tool() {
  case $comm in
    unclutter* | xdotool | xset* | xrandr | xinput | xprop | xdpyinfo | xwininfo | xhost | wmctrl | pactl | paplay) ;;
    *) is_reporter ;;
  esac
}

find_process() {
  for pid in $(processes); do
    read_process "$pid" && ! is_reporter && return
  done
  return 1
}

# Look twice, since one look can miss a process that is just handing over to its child.
has_processes() { find_process || find_process; }

is_among() { case " $2 " in *[!0-9]"$1"[!0-9]*) ;; *) return 1 ;; esac; }

# It passes no signal on. It serves the app's files until the app ends, and then cleans up.
is_appimage_runtime() { case $(readlink "/proc/$1/exe") in *.[Aa]pp[Ii]mage) ;; *) return 1 ;; esac; }

is_filter() { case $comm in tee | cat | ts | logger | grep | sed | *awk) [ -p "/proc/$1/fd/0" ] ;; *) return 1 ;; esac; }

# A program closes its own children, in the order that saves their data. A shell does not. A filter
# such as tee ends with its input, and the app may still print while it saves.
is_closed_by_another() {
  read_process "$1" && ! is_appimage_runtime "$1" || return 0
  ! is_filter "$1" || return 0
  while is_among "$parent" "$pids"; do
    { is_shell "$parent" || is_appimage_runtime "$parent"; } && read_process "$parent" || return 0
  done
  return 1
}

# Send one SIGTERM to each process of $unasked whose turn has come. A second can cut a save short.
ask_to_close() {
  ready= later=
  for pid in $unasked; do
    if is_closed_by_another "$pid"; then later="$later $pid"; else ready="$ready $pid"; fi
  done
  unasked=$later
  [ -z "$ready" ] || { kill $ready; kill -CONT $ready; } 2>/dev/null
}

# With "asked", someone else is already sending the SIGTERMs.
end_processes() {
  if [ "$1" = asked ]; then unasked=; else unasked=$(processes); fi
  read_clock
  asked=$now
  while pids=$(processes); [ -n "$pids" ]; do
    [ $((now - asked)) -lt $PATIENCE_S ] || die "$name does not end: restart the machine"
    if [ $((now - asked)) -le $CLOSE_S ]; then
      ask_to_close
    else
      # A child whose parent has passed nothing on gets a last second.
      [ -z "$unasked" ] || { kill $unasked 2>/dev/null; sleep 1; }
      unasked=
      kill -KILL $pids 2>/dev/null
    fi
    sleep 0.1
    read_clock
  done
}

# --- The exhibit behind a script
#
# If the command is a program, it is the exhibit. If it is a shell script, or a stub that has exited
# with 0, the exhibit is one of the programs with a window, and the others are helpers.

# A shell gives a background job /dev/null to read. The command has it open for writing too.
is_in_background() { [ "/proc/$1/fd/0" -ef /dev/null ] && grep -qs '^flags:.*0$' "/proc/$1/fdinfo/0"; }

# dash has its script open on descriptor 10, and bash on 255.
has_loop() { grep -qsE -D skip '^[^#]*\b(while|for) ' "/proc/$1/fd/10" "/proc/$1/fd/255" "/proc/$1/cmdline"; }

# Succeed if another process opens and closes this window as it sees fit: a browser its renderer, or
# a loop its film player. A parent of the same name only unpacks the program, as with PyInstaller.
is_managed() (
  read_process "$1" || exit 0
  own_comm=$comm
  [ -z "$code" ] && ! is_in_background "$1" && has_loop "$parent" && exit
  while ancestor=$parent; is_among "$ancestor" "$members" && read_process "$ancestor"; do
    has_window "$ancestor" && exit
    [ -n "$code" ] || is_shell "$ancestor" || [ "$comm" = "$own_comm" ] || exit 0
  done
  exit 1
)

# Print the birth, memory and ID of each possible exhibit that was born after $passed, oldest first.
list_windows() {
  members=$(processes)
  for pid in $members; do
    read_process "$pid" && [ "$birth" -gt "$passed" ] && ! is_tool && has_window "$pid" && ! is_managed "$pid" &&
      echo "$birth $pages $pid"
  done | sort -n
}

# Take the window that was started last, unless it needs less than half the memory of an earlier one.
choose_exhibit() {
  chosen= chosen_pages=0
  set -- $(list_windows)
  while [ $# != 0 ]; do
    [ $(($2 * 2)) -lt $chosen_pages ] || chosen_birth=$1 chosen_pages=$2 chosen=$3
    newest=$1
    shift 3
  done
  [ -n "$chosen" ] && [ "$chosen" != "$exhibit" ] || return 0
  [ -z "$exhibit" ] || is_alive "$exhibit" || return 0 # it has ended while we looked
  exhibit=$chosen exhibit_birth=$chosen_birth opened=$now closed= awaited=true
  ! is_in_background "$exhibit" || awaited=false
  log "process $exhibit has a window"
}

# Set $exhibit while it runs, and $closed to the time at which it ended without a successor.
follow_exhibit() {
  if [ -n "$exhibit" ] && ! is_alive "$exhibit"; then
    # A splash screen hands over to any later window. A helper cannot succeed a real exhibit.
    if [ $((now - opened)) -lt $HEALTHY_S ]; then passed=$exhibit_birth; else passed=$newest; fi
    exhibit= closed=$now
  fi
  if [ $((now - started)) -lt $STABLE_S ] || { [ -z "$exhibit" ] && [ -n "$closed$code" ]; }; then choose_exhibit; fi
}

# Succeed if the script has waited for its window, and then gone on to a program without one.
has_moved_on() {
  [ -z "$code" ] && $awaited || return
  for pid in $(processes); do
    read_process "$pid" && [ "$birth" -gt "$passed" ] && ! is_tool && ! is_shell "$pid" || continue
    case $comm in sleep | tail | cat) ;; *) return 0 ;; esac
  done
  return 1
}

# A program may die before we see its window, which leaves a script that looks like a server's. So
# remember that this command has shown an exhibit, and expect one from later runs and builds.
remember_window() {
  ! $window_noted && [ -n "$exhibit" ] && [ $((now - opened)) -ge $HEALTHY_S ] || return 0
  window_noted=true
  printf '%s\n' "$command_line" 2>/dev/null >"$state/$name.window"
}

owes_window() {
  $window_due && is_shell "$1" || return
  for pid in $(processes); do
    if read_process "$pid" && ! is_tool && has_window "$pid"; then window_due=false; fi
  done
  $window_due
}

is_shell_script() { head -c 256 "$1" 2>/dev/null | head -n 1 | grep -aqE '^#!.*\b(ba|da|z)?sh\b'; }
program_file() { case $program in /*) printf '%s\n' "$program" ;; *) printf '%s\n' "$folder/$program" ;; esac; }

# Print the port, in hexadecimal, and the inode of each TCP socket that listens.
listeners() { cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk '$4 == "0A" { sub(/.*:/, "", $2); print $2, $10 }'; }

helper_ports() {
  sockets=$(
    for pid in $(processes); do
      is_in_background "$pid" && ! has_window "$pid" && readlink "/proc/$pid"/fd/*
    done 2>/dev/null
  )
  case $sockets in *socket:*) ;; *) return ;; esac
  listeners | while read -r port inode; do
    case $sockets in *"socket:[$inode]"*) echo "$port" ;; esac
  done
}

# A helper may end when its job is done, but a server may not. Succeed, and set $port, if one is gone.
has_lost_server() {
  if [ $((now - started)) -lt $STABLE_S ] && is_shell_script "$(program_file)"; then
    for port in $(helper_ports); do
      case $ports in *"$port"*) ;; *) ports="$ports $port"; log "a helper listens on port $((0x$port))" ;; esac
    done
  fi
  for port in $ports; do
    listeners | grep -q "^$port " && continue
    [ $((now - listened)) -ge $SERVER_S ]
    return
  done
  listened=$now
  return 1
}

# --- How a script's programs end
#
# Only the exit code tells a crash from the end of a film, and /proc shows it only until the parent
# collects it. So a shell that waits for the exhibit is suspended until it has something to do: a
# child has ended, or a signal has come. $watched lists the programs for which we do so, and $shown
# those of them with a window or a port. The others are the build's, and may yet open one.
#
# This is only for scripts that outlive their programs. Any other ends with its exhibit, and is left alone.

script_lines() { is_shell_script "$(program_file)" && sed -E 's/(^|\s)#.*//; /^\s*$/d' "$(program_file)"; }
restarts_programs() { script_lines | grep -qE '\bwhile +(true|:|\[ 1 \]|sleep [0-9.]+) *(;|$)|(^|;)\s*(until|while +!) '; }
ends_by_waiting() { script_lines | tail -n 1 | grep -qE '(^|[;&])\s*(wait|sleep +\w+|tail -f .*|read( .*)?)\s*$'; }

read_children() { children=; read -r children 2>/dev/null <"/proc/$1/task/$1/children"; }

family() {
  echo "$1"
  read_children "$1"
  for child in $children; do family "$child"; done
}

has_window_or_port() (
  for pid in $(family "$1"); do
    read_process "$pid" && ! is_tool || continue
    [ -r "/proc/$pid/environ" ] && has_window "$pid" && exit
    sockets=$(readlink "/proc/$pid"/fd/* | sed -n 's/^socket:\[\(.*\)]/\1/p')
    [ -n "$sockets" ] && listeners | grep -qwF "$sockets" && exit
  done
  exit 1
)

runs_build() {
  case $comm in
    node* | npm* | MainThread | python* | java) [ "/proc/$1/cwd" -ef "$folder" ] ;;
    *) [ "/proc/$1/exe" -ef "$folder/$comm" ] ;;
  esac
}

birth_of_next() (read -r own _ </proc/self/stat; read_process "$own"; echo "$birth")

# Set $failure if a watched program, now a zombie, has failed. SIGTERM and timeout close it on purpose.
note_exit() {
  is_among "$1" "$watched" || return 0
  result=${stat##* }
  result=$((result % 128 ? result % 128 + 128 : result / 256))
  case $result in 0 | 124 | 143) [ "$comm" != "$failed_comm" ] || failure=; return ;; esac
  log "$comm ended with exit code $result"
  [ -n "$failure" ] || failed_at=$now successor=
  failure="exit code $result" failed_comm=$comm failed_birth=$(birth_of_next)
  ! is_among "$1" "$shown" || lost_comm=$comm
}

# Look at a child of a shell. Succeed if its exit code matters.
note_program() {
  read_process "$1" && [ "$comm" != sleep ] && ! is_tool && ! is_shell "$1" || return
  if [ -n "$failure" ] && [ "$birth" -gt "$failed_birth" ]; then
    if [ "$comm" = "$lost_comm" ] && ! is_blocked; then
      log "the script has restarted $comm"
      count_crash "$now" "$(date +%s)" "$failure"
      lost_comm=
    fi
    [ -n "$successor" ] && is_alive "$successor" || successor=$1 succeeded=$now
    [ $((now - succeeded)) -lt $RECOVERY_S ] || failure= lost_comm=
  fi
  if ! is_among "$1" "$watched" && ! is_in_background "$1" && runs_build "$1"; then
    : # it may fail at once, so look for its window next time
  elif is_among "$1" "$shown" || { $searching && has_window_or_port "$1"; }; then
    is_among "$1" "$shown" || log "watching how $comm (process $1) ends"
    still_shown="$still_shown $1"
  else
    is_among "$1" "$watched" || return
  fi
  still_watched="$still_watched $1"
}

watch_shell() {
  read_children "$1"
  before=$children waits_for_one=false has_work=false
  for child in $before; do
    read_process "$child" || continue
    case ${stat##*) } in
      Z*) has_work=true; note_exit "$child" ;;
      *)
        if is_filter "$child"; then :
        elif note_program "$child"; then waits_for_one=true
        elif $waits_for_one && ! is_in_background "$child"; then waits_for_one=false
        fi ;;
    esac
  done
  if $waits_for_one && ! $has_work; then
    read -r waits_in <"/proc/$1/wchan"
    case $waits_in in do_wait* | *sigsuspend*) kill -STOP "$1" ;; esac
    read_children "$1"
    [ "$children" = "$before" ] && { [ "$look" != 1 ] || grep -q '^ShdPnd:.0*$' "/proc/$1/status"; } || kill -CONT "$1"
  elif read_process "$1"; then
    case ${stat##*) } in T*) kill -CONT "$1" ;; esac
  fi
  for child in $before; do
    ! is_shell "$child" || watch_shell "$child"
  done
} 2>/dev/null

# Spend a second on the script with the given ID. Look often, since a playlist's next film waits for us.
watch_script() {
  looks=5 gap=0.2
  # A broken build lives only for a moment.
  [ $((now - started)) -ge $HEALTHY_S ] || [ -n "$shown" ] || looks=40 gap=0.01
  for look in $(seq $looks); do
    still_watched= still_shown= searching=false
    [ $look != 1 ] && [ $((now - started)) -ge $STABLE_S ] || searching=true
    watch_shell "$1"
    watched=$still_watched shown=$still_shown
    sleep $gap
  done
  [ -n "$failure" ] || [ $((now - started)) -ge $STABLE_S ] || note_failed_start
}

# Print the program that the script starts just before it waits, if that is one of the build's.
last_program() {
  ends_by_waiting && script_lines | sed 's/>&//g; s/&>//g' | tr ';&' '\n\n' | grep '\S' | tail -n 2 | sed -nE '1s/^\s*(\.\/\S+).*/\1/p'
}

is_idle() {
  for pid in $(processes); do
    read_process "$pid" || continue
    case $comm in sleep | tail) ;; *) is_tool || is_filter "$pid" || is_shell "$pid" || return ;; esac
  done
}

# Print what the shell or the loader has said, since this start, of programs that cannot run.
load_errors() {
  tail -n "$1" "$state/$name.log" 2>/dev/null | tac | sed '/ preflight: starting /q' |
    grep -aE ': (line )?[0-9]+: .*(not found|No such file|denied|format error)|loading shared libraries|Segmentation fault'
}

# Such a program is gone before any look. It was the exhibit if it came last, or if nothing else is left.
note_failed_start() {
  if [ -n "$last" ] && load_errors 20 | grep -aqF "$last: "; then lost_comm="the program"
  else load_errors 1 >/dev/null && is_idle || return
  fi
  failure="its program did not start" failed_comm="the program" failed_at=$now failed_birth=$(birth_of_next) successor=
}

has_delay() { script_lines | tr ';&' '\n\n' | sed '$d' | grep -qw sleep; }

# One that fails at once may say nothing, and leave only the script's last line. A delayed start looks the same.
waits_for_nothing() {
  [ "$outlives" = true ] && [ -z "$watched$exhibit" ] && [ -n "$last" ] && ! is_shell_script "$folder/$last" &&
    ! has_delay && is_idle
}

# Succeed if a program has failed, and what is left is no exhibit. A server does not make up for a window.
lacks_exhibit() {
  [ -n "$failure" ] && [ -z "$exhibit$closed" ] || return
  for pid in $shown; do
    [ -n "$lost_comm" ] && ! has_window "$pid" || return
  done
}

# A script that has ended leaves its background loops to themselves.
stop_watching() {
  [ -z "$watched" ] || kill -CONT $(processes) 2>/dev/null
  watched= shown= failure= lost_comm=
}

# Return when the exhibit or its server has ended.
# Set $code if the command has, and $cause unless all went well.
watch_command() {
  code= cause= exhibit= closed= passed=0 awaited=false window_due=false ports= listened=$now
  [ "$(cat "$state/$name.window" 2>/dev/null)" != "$command_line" ] || window_due=true
  window_noted=$window_due
  stop_watching
  outlives=false last=$(last_program)
  if [ "$name" != browser ] && { restarts_programs || ends_by_waiting; }; then outlives=true; fi
  while tick "$1"; do
    if [ -z "$code" ] && ! is_alive "$1"; then
      wait "$1"
      code=$?
      log "$program ended with exit code $code"
      [ $code = 0 ] && [ $((now - started)) -ge $HEALTHY_S ] || [ -e "$PREFLIGHT_WAITING" ] || cause="exit code $code"
      [ $code = 0 ] && [ "$name" != browser ] && has_processes || return 0
      log "the processes that it started are still running"
      [ -n "$exhibit" ] || [ $((now - started)) -lt $STABLE_S ] || closed=$now
    fi

    if [ "$name" = browser ]; then
      [ ! -e "$PREFLIGHT_WAITING" ] || started=$now
    elif [ -n "$code" ] || is_shell "$1"; then
      follow_exhibit
    elif [ "$exhibit" != "$1" ] && is_alive "$1"; then
      exhibit= closed=
      # Windows that are open beside the command's own are helpers.
      if [ $((now - started)) -ge $HEALTHY_S ] && [ $((now - started)) -lt $STABLE_S ] && has_window "$1"; then
        newest=$(list_windows | sed -n '$s/ .*//p')
        exhibit=$1 opened=$started newest=${newest:-0}
      fi
    fi

    if [ $((ticks % 3)) = 0 ] && has_lost_server; then
      cause="its server on port $((0x$port)) ended"
      log "$cause"
      return
    elif lacks_exhibit; then
      report closed
      [ $((now - failed_at)) -ge $WINDOW_S ] || continue
      cause=$failure
      log "nothing has replaced $failed_comm"
      return
    elif [ -n "$exhibit" ] || [ -z "$closed$code" ]; then
      [ -z "$code" ] || cause="its window closed" # only its parent learns its exit code
      remember_window
      owes_window "$1" || waits_for_nothing || { report running; continue; }
      report windowless
      [ $crashes = 0 ] && [ $((now - started)) -ge $STABLE_S ] || continue
      cause="it opened no window"
      log "$cause"
      return
    elif [ -n "$code" ] && ! has_processes; then
      log "its last process has ended"
      return
    elif [ -z "$closed" ] && [ $crashes = 0 ] && [ $((now - started)) -ge $STABLE_S ]; then
      # Only once, since what is left may be a server that has gone into the background.
      cause="it opened no window"
      log "$cause"
      return
    elif [ -z "$closed" ]; then
      report windowless
    elif [ $((now - closed)) -lt $WINDOW_S ]; then
      report closed
    elif has_moved_on; then
      closed=
    else
      log "its window has closed, and only a script or helpers are left"
      [ -n "$code" ] || cause="its window closed"
      return
    fi
  done
}

# --- The launcher, which runs as the account

log() { echo "$(date '+%F %T') preflight: $*"; }
is_my_app() { read_settings "$app" && { [ -z "$account" ] || [ "$(id -un)" = "$account" ]; }; }

report() {
  line="$boot-$served $1 $started $crashes $crashed $unhealthy_until $last_cause"
  [ "$line" = "$reported" ] && [ -e "$state/$name.status" ] && return
  # Writing in place also works on a full disk. Readers take the first line.
  echo "$line" 2>/dev/null 1<>"$state/$name.status" && reported=$line
}

forget_crashes() { crashes=0 crashed=0 unhealthy_until=0 last_cause=; }

# The health rule. Takes the crash's uptime, its time of day and its cause.
count_crash() {
  if [ $(($2 - first_start)) -lt $HOUR_S ] || { [ $crashes != 0 ] && [ $(($1 - crashed)) -lt $HOUR_S ]; }; then
    unhealthy_until=$(($1 + HOUR_S))
  fi
  crashes=$((crashes + 1)) crashed=$1 last_cause=$3
}

# The first hour begins once for each request, and not again after a reboot.
note_first_start() {
  read -r noted first_start 2>/dev/null <"$state/$name.first-start" && [ "$noted" = "$served" ] && return
  first_start=$(date +%s)
  echo "$served $first_start" 2>/dev/null >"$state/$name.first-start"
}

# Most programs hold their output back unless it goes to a terminal, and lose it in a crash. So open
# one on descriptor 7 that leads to the log. It does not control the app, so it never sends a SIGHUP.
open_terminal() {
  [ ! -t 7 ] || return 0
  exec 7>&1
  keep_open="stty -opost; tty >&3; while kill -0 $$ 2>/dev/null; do sleep 1; done"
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
write_log() {
  file=$state/$name.log
  while true >>"$file"; do
    [ "$(stat -c %s "$file")" -lt $LOG_BYTES ] || rotate_log
    case $(LC_ALL=C dd bs=4000 count=250 2>&1 >>"$file") in '0+0 records in'*) return ;; esac
  done
  cat >/dev/null # the app must run even without a log
}

# If the log was deleted, end the dd that still writes to it. write_log then begins a new one.
reopen_log() {
  [ ! -e "$state/$name.log" ] || return 0
  for input in /proc/[0-9]*/fd/0; do
    pid=${input#/proc/}
    pid=${pid%%/*}
    [ "$input" -ef /proc/$$/fd/1 ] && grep -qx dd "/proc/$pid/comm" && kill "$pid"
  done
} 2>/dev/null

prepare_gnome() {
  # A banner that appears before the app stays on top of it until someone touches the machine.
  gsettings set org.gnome.desktop.notifications show-banners false
  # GNOME starts in the overview, which shows the app as a thumbnail.
  (
    wait_for_gnome
    busctl --user set-property org.gnome.Shell /org/gnome/Shell org.gnome.Shell OverviewActive b false
  ) >/dev/null 2>&1 8>&- 9>&- &
  # A window that already fills the screen can end up off-centre after a rotation.
  ! grep -qs '^rotate=[1-9]' /etc/preflight/screen.sh || for _ in $(seq 90); do
    [ ! -e "$XDG_RUNTIME_DIR/preflight-rotated-$PREFLIGHT_SESSION" ] || break
    sleep 1
  done
}

# Become the only launcher of this app, after that of an earlier session has ended.
claim_app() {
  # The browser's lock is the one that the loop of release 0.4.0 holds.
  if [ "$name" = browser ]; then claim_session browser; else claim_session "app-$name"; fi
  if true >>"$state/$name.lock"; then
    exec 8>>"$state/$name.lock"
    flock 8
  fi
  rm -f "$state/$name.status"
  case $XDG_CURRENT_DESKTOP in *GNOME*) prepare_gnome ;; esac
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

# After a request, begin again with the current settings and the current version of this file.
follow_request() {
  read_request
  [ "$request" != "$served" ] || return 0
  exec $self supervise "$name"
}

leave_with_session() {
  session_lasts && return
  end_processes
  log "the desktop session has ended"
  exit 0
}

tick() {
  if [ -z "$code" ] && [ "$outlives" = true ] && is_shell "$1"; then watch_script "$1"; else stop_watching; sleep 1; fi
  ticks=$((ticks + 1))
  [ $((ticks % 5)) != 0 ] || leave_with_session
  read_clock
}

run_once() {
  reopen_log
  open_terminal
  rm -f "$PREFLIGHT_WAITING"
  log "starting $program"
  prlimit --locks="$(mark):" $self execute "$name" <>/dev/null >&7 2>&7 7>&- 8>&- 9>&- &
  watch_command $!
  stop_watching
  report ending
  if is_blocked && [ ! -e "$paused" ]; then end_processes asked; else end_processes; fi
}

supervise() {
  read_request
  served=$request delay=1 due=0 ticks=0 first_start= reported=
  export PREFLIGHT_WAITING="$state/$name.waiting" # browser.sh creates it while it waits for its server
  forget_crashes
  remember_session
  is_my_app || exit 0
  end_processes # of a launcher that was killed
  while [ -e "$app/settings" ]; do
    leave_with_session
    if is_blocked || [ "$now" -lt $due ]; then
      sleep 0.5
      follow_request
      continue
    fi
    follow_request
    [ -n "$first_start" ] || note_first_start
    started=$now
    report running
    run_once
    read_request
    if is_blocked || [ "$request" != "$served" ]; then
      log "closed on request"
    else
      [ -z "$cause" ] || count_crash "$now" "$(date +%s)" "$cause"
      [ -n "$cause" ] && [ $((now - started)) -lt $STABLE_S ] || delay=1
      log "next start in $delay s"
      due=$((now + delay))
      delay=$((delay * 2 > MAX_DELAY_S ? MAX_DELAY_S : delay * 2))
    fi
    report waiting
  done
}

# An older AppImage also needs version 2 of the library, which current systems lack.
can_mount_appimage() {
  [ -w /dev/fuse ] && { command -v fusermount || command -v fusermount3; } >/dev/null || return
  ! head -c 200000 "$program" | grep -qaF libfuse.so.2 || /sbin/ldconfig -p | grep -qF libfuse.so.2
}

# Such a script names its Python by the path at which the venv was made.
is_venv_script() { [ -f "${program%/*}/../pyvenv.cfg" ] && head -n 2 "$program" | grep -qIE "^(#!|'+exec').*/python"; }

execute() {
  # This process has the mark, so either root finds it, or it sees root's file.
  ! is_blocked || exit 0
  ! grep -qs '^hide_pointer=true' /etc/preflight/screen.sh || eval "$(sh /etc/preflight/screen.sh settings)"
  folder=
  . "$app/settings"
  [ ! -d "$folder" ] || cd "$folder" || exit
  program=$1
  shift
  case $program in /*) ;; *) [ ! -f "$folder/$program" ] || program=$folder/$program ;; esac
  [ ! -f "$program" ] || [ -x "$program" ] || chmod u+x "$program"
  set -- "$program" "$@"
  case $program in
    *.[Jj][Aa][Rr]) [ "$(head -c 2 "$program")" != PK ] || set -- java -jar "$@" ;;
    *.[Aa]pp[Ii]mage) can_mount_appimage || export APPIMAGE_EXTRACT_AND_RUN=1 ;;
    */bin/*) ! is_venv_script || set -- "${program%/*}/python" "$@" ;;
  esac
  # Nobody reads the terminal, so ask for neither colours nor a pager.
  export TERM=dumb NO_COLOR=1 PAGER=cat
  export PYTHONUNBUFFERED=1 # behind a pipe, or if there is no terminal
  [ ! -e "$app/environment" ] || . "$app/environment"
  exec "$@"
}

has_launcher() { [ -e "$state/$name.lock" ] && ! flock -ns "$state/$name.lock" true; }

# Take on the variables of the account's desktop, from its newest process or else from an earlier
# launcher in the same session. Fail if there is neither.
enter_session() {
  for display in WAYLAND_DISPLAY=. DISPLAY=:; do
    for file in $(grep -lsz "^$display" /proc/[0-9]*/environ | sort -t/ -k3nr); do
      [ -O "$file" ] && [ "${file%/*}/root$app" -ef "$app" ] || continue
      exports=$(print_exports "$file")
      (eval "$exports" && has_display) && eval "$exports" && return
    done
  done
  exports=$(cat "$state/session" 2>/dev/null)
  (eval "$exports" && has_display && [ "$remembered" = "$boot-$(session_id)" ]) && eval "$exports"
}

# --- Health and status, as the account

duration() {
  if [ "$1" -lt 120 ]; then echo "$1 s"
  elif [ "$1" -lt 7200 ]; then echo "$(($1 / 60)) min"
  elif [ "$1" -lt 172800 ]; then echo "$(($1 / 3600)) h"
  else echo "$(($1 / 86400)) d"
  fi
}

# A launcher of release 0.5.0 runs until the next request or sign-in. Only its log has all crashes.
count_logged_crashes() {
  forget_crashes
  booted=$(($(date +%s) - now)) began=0 cause= clean_code=0
  [ "$name" != browser ] || clean_code=1
  first_start=$(stat -c %Y "$app/request" 2>/dev/null) || first_start=0
  while read -r day time _ event; do
    at=$(date -d "$day $time" +%s) && [ "$at" -ge $booted ] && [ "$at" -ge $first_start ] || continue
    case $event in
      starting*) began=$at ;;
      *'exit code'*)
        cause="exit code ${event##* }"
        [ "${event##* }" != $clean_code ] || [ $((at - began)) -lt $HEALTHY_S ] || cause= ;;
      *'has a window') cause="its window closed" ;;
      'next start'*) [ -z "$cause" ] || count_crash $((at - booted)) "$at" "$cause" ;;
      'the desktop session has ended') forget_crashes ;;
    esac
  done <<END
$(grep -ahosE '[0-9-]{10} [0-9:]{8} preflight: .*' "$state/$name.log.1" "$state/$name.log" | tail -n 200)
END
}

# Set $verdict, $uptime if the app runs, and the count of crashes.
assess() {
  read_request
  verdict=starting uptime=
  if has_launcher &&
    read -r served phase started crashes crashed unhealthy_until last_cause 2>/dev/null <"$state/$name.status" &&
    [ "$served" = "$boot-$request" ]; then
    read_clock
    [ -n "$crashed" ] || count_logged_crashes
    if [ "$phase" = running ] && has_processes; then
      uptime=$((now - started))
      [ $uptime -lt $HEALTHY_S ] || verdict=healthy
    fi
    case $phase in windowless | closed) [ $((now - started)) -lt $HEALTHY_S ] || verdict=unhealthy ;; esac
    [ "$now" -ge "$unhealthy_until" ] || verdict=unhealthy
  else
    phase=
    forget_crashes
    has_launcher || verdict=not-running
  fi
}

own_status() {
  assess
  echo "$verdict ${uptime:-null} $crashes $((now - crashed)) $last_cause"
}

not_running() {
  [ -z "$(old_loops)" ] || die "$name was started by an earlier release: run 'preflight-app restart $name'"
  ! enter_session || die "$name is not running: run 'preflight-app start $name'"
  die "$name is not running: it starts when $USER next signs in"
}

unhealthy() {
  tail -n 10 "$state/$name.log" 2>/dev/null | tail -c 2000
  die "$name $1: see $state/$name.log"
}

health() {
  read_clock
  deadline=$((now + PATIENCE_S))
  while ! is_blocked; do
    assess
    if [ $verdict = healthy ]; then
      echo "$name has been running for $uptime s"
      return
    elif [ $verdict = not-running ]; then
      [ "$now" -lt $BOOT_S ] && [ "$now" -lt $deadline ] || not_running
    elif [ "$now" -lt "$unhealthy_until" ]; then
      last="$(duration $((now - crashed))) ago ($last_cause)"
      [ "$crashes" != 1 ] || unhealthy "has crashed in its first hour, $last"
      unhealthy "has crashed $crashes times, last $last"
    fi
    [ "$phase" != windowless ] || [ $((now - started)) -lt $((PATIENCE_S - HEALTHY_S)) ] ||
      unhealthy "has no window, and its command has ended"
    [ "$now" -lt $deadline ] || unhealthy "does not stay up"
    sleep 1
  done
  die "$name is $reason"
}

# --- Control, by root

# A browser may be for all accounts. Then the one that runs it counts.
find_account() {
  read_settings "$app" || return
  [ -z "$account" ] || return 0
  pid=$(pgrep -nf "$self run $name\$") && account=$(stat -c %U "/proc/$pid")
}

# Run a verb as the app's account. Further arguments are a command that runs it.
as_account() {
  task=$1
  shift
  find_account || return
  home=$(getent passwd "$account" | cut -d: -f6)
  "$@" setpriv --reuid="$account" --regid="$(id -g "$account")" --init-groups \
    env -i HOME="$home" USER="$account" LOGNAME="$account" PATH=/usr/local/bin:/usr/bin:/bin $self "$task" "$name"
}

write() { echo "$2" >"$app/$1.new" && mv -f "$app/$1.new" "$app/$1" || exit; }

has_new_settings() {
  for file in settings environment; do
    [ ! -e "$app/next/$file" ] || [ "$(cat "$app/next/$file")" = "$(cat "$app/$file" 2>&1)" ] || return 0
  done
  return 1
}

is_in_path() (PATH=$PATH:/snap/bin:/usr/games && [ -f "$(command -v "$program")" ])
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
  ! has_crlf || die "$program has Windows line endings: save it with LF"
  advice="check command"
  for file in "$folder"/*/"$program"; do
    [ ! -f "$file" ] || advice="it is at $file, so correct command, or raise strip_components for an archive"
  done
  die "$program is neither in $folder nor in the PATH: $advice"
}

# Print what an app with these settings runs. A program in its folder counts by its content.
fingerprint() (
  read_settings "$1" || exit
  printf '%s\n' "$account" "$command_line"
  cat "$1/environment"
  cksum <"$folder/$program" || [ ! -d "$folder" ] || printf '%s\n' "$folder"
) 2>/dev/null

# Succeed, and set $twin, if this app is new and runs the same as another, as after a rename.
has_twin() {
  [ ! -e "$app/settings" ] && ours=$(fingerprint "$app/next") || return
  for twin in $(ls $apps); do
    [ "$(fingerprint "$apps/$twin")" != "$ours" ] || return 0
  done
  return 1
}

refuse_twin() {
  has_twin || return 0
  read_settings "$apps/$twin"
  die "$name would be a second copy of $twin: to rename it, first give $twin 'state: absent'," \
    "and give $name 'folder: $folder'; to run both, give them different args or environment"
}

# Print the ID of each process that uses the folder without a launcher.
list_outsiders() {
  read_settings "$app/next" && [ -d "$folder" ] || return 0
  [ ! "$folder" -ef "$(getent passwd "$account" | cut -d: -f6)" ] || return 0 # all of a desktop runs there
  real=$(realpath "$folder")
  candidates=$(
    find /proc/[0-9]*/exe /proc/[0-9]*/cwd -maxdepth 0 -printf '%h/ %l/\n' | grep -F " $real/"
    grep -lF "$real/" /proc/[0-9]*/cmdline
  )
  for pid in $(printf '%s\n' "$candidates" | cut -d/ -f3 | sort -nu); do
    grep -q '^Max file locks  *unlimited' "/proc/$pid/limits" && [ "/proc/$pid/root$app" -ef "$app" ] && echo "$pid"
  done
} 2>/dev/null

# Write command lines alike, however they quote and however they spell their paths.
plain_words() {
  FOLDER=$folder awk '{
    while (at = index($0, ENVIRON["FOLDER"])) $0 = substr($0, 1, at - 1) "." substr($0, at + length(ENVIRON["FOLDER"]))
    gsub(/["\047;&]/, " "); $0 = " " $0; gsub(/[ \t](\.|(\/usr)?(\/local)?\/(bin|games))\//, " "); $1 = $1
    print " " $0 " "
  }'
}

# Succeed if the process runs the app's command, or the exhibit's line in its start script. An editor
# or a terminal in the folder does neither.
is_copy() {
  [ ! "/proc/$1/exe" -ef "$folder/${program#"$folder"/}" ] || return 0
  words=$(tr '\0\n' '  ' <"/proc/$1/cmdline" | plain_words)
  ours=$(printf '%s\n' "$command_line" | plain_words)
  [ "$words" != "$ours" ] && [ "$words" != " java -jar$ours" ] || return 0
  is_shell_script "$(program_file)" || return
  if is_shell "$1"; then
    [ "/proc/$1/fd/10" -ef "$(program_file)" ] || [ "/proc/$1/fd/255" -ef "$(program_file)" ]
  else
    sed 's/#.*//' "$(program_file)" | plain_words | grep -qF -- "$words" && has_window_or_port "$1"
  fi
}

# Print the processes of the copies that were started by hand, unless ours could not take their place.
# A copy that has started us, as through an update button, stays.
list_copies() (
  [ ! -e "$app/stopped" ] && read_settings "$app/next" && pgrep -u "$account" >/dev/null || exit 0
  for copy in $(list_outsiders); do
    is_copy "$copy" && ! is_among $$ "$(family "$copy")" && family "$copy"
  done | sort -nu
) 2>/dev/null

# They are closed as the app is, with the same time to save.
close_copies() (
  copies=$(list_copies)
  [ -n "$copies" ] || exit 0
  processes() { for copy in $copies; do ! is_alive "$copy" || echo "$copy"; done; }
  end_processes
  echo "closed a copy of $name that preflight did not start: if it has an autostart, remove that"
)

# Print a line for each program that may be a copy, but is not safe to close, or has come back.
print_other_copies() {
  read_settings "$app/next" || return 0
  real=$(realpath "$folder") executable=$(PATH=$PATH:/usr/games && command -v "$program")
  for pid in $(list_outsiders); do
    read_process "$pid" && ! is_shell "$pid" || continue
    case $(readlink "/proc/$pid/exe") in
      "$real"/*) ;;
      *) [ "/proc/$pid/exe" -ef "$executable" ] || has_window "$pid" || continue ;;
    esac
    printf '%s\n' "$comm (process $pid) also runs from $folder: if it is an old copy of $name, close it and remove its autostart"
  done
} 2>/dev/null

# A program that fails at once, and is not started again, can be gone before the launcher looks.
print_hidden_crashes() {
  read_settings "$app/next" && ends_by_waiting || return 0
  printf '%s\n' "$program ends by waiting, which can hide a failed start from health: end it with 'exec PROGRAM'"
}

# During a pause, an app that we closed would not come back.
refuse_if_paused() {
  [ ! -e "$paused" ] || die "$name is paused: run 'preflight-app resume' first"
}

# A build that was packed on Windows has no executable bits. Give them to the scripts and programs
# that the swap has brought. head prints a line with each file's name, and then its first bytes.
make_programs_executable() {
  read_settings "$app/next" || return 0
  find -H "$folder" -type f ! -perm -u+x -cnewer "$app/held" -exec head -vc4 {} + |
    LC_ALL=C sed -nE '/^==> (.*) <==$/ { s//\1/; h; d }; /^(#!|\x7fELF)/ { g; p }' |
    xargs -rd '\n' setpriv --reuid="$account" --regid="$(id -g "$account")" --init-groups chmod u+x --
} 2>/dev/null

adopt_settings() {
  has_new_settings || return 0
  for file in environment settings; do
    cp -p "$app/next/$file" "$app/$file.new" && sync "$app/$file.new" && mv -f "$app/$file.new" "$app/$file" || exit
  done
}

# The loop of release 0.4.0 has no mark, and ignores our files until its browser ends.
old_loops() {
  [ "$name" = browser ] || return 0
  for pid in $(pgrep -xf '(/bin/)?sh /etc/preflight/browser.sh( again)?'); do
    [ ! "/proc/$pid/root$app" -ef "$app" ] || echo "$pid"
  done
}

close_app() {
  end_processes
  for second in $(seq 0 $PATIENCE_S); do
    loops=$(old_loops | paste -sd,)
    [ -n "$loops" ] || return 0
    if [ "$second" = 0 ]; then pkill -P "$loops"; elif [ "$second" -gt $CLOSE_S ]; then pkill -KILL -P "$loops"; fi
    sleep 1
  done
  die "$name does not end: restart the machine"
}

block() {
  read_clock
  write held "$boot $((now + HOLD_S))"
}

hold() { block; close_app; }

# Succeed if this app's folder, its command or an argument lies in the given folder.
runs_from() (
  given=$(realpath -ms "$1") real=$(realpath -m "$1") folder=
  . "$app/settings"
  [ ! -d "$folder" ] || cd "$folder"
  for word in "$folder" "$@"; do
    case " $word " in *[\ =:,\"\']"$given"[/\ :,\;\"\']*) exit 0 ;; esac
    case $(realpath -m -- "${word#file://}")/ in "$real"/*) exit 0 ;; esac
  done
  exit 1
) 2>/dev/null

# Call a function for each other app that runs from this one's folder, and is not stopped.
for_neighbours() (
  read_settings "$app/next" && [ -n "$folder" ] || exit 0
  swapped=$folder own=$app failed=0
  for app in "$apps"/*; do
    name=${app##*/}
    [ "$app" != "$own" ] && [ -e "$app/settings" ] && [ ! -e "$app/stopped" ] && runs_from "$swapped" || continue
    ("$1") || failed=1
  done
  exit $failed
)

# Block all before closing any, since one may not survive the end of another.
hold_folder() {
  [ -e "$app/stopped" ] || refuse_if_paused
  for_neighbours refuse_if_paused && for_neighbours block && hold && close_copies && for_neighbours close_app
}

release_if_held() { [ ! -e "$app/held" ] || release; }

release() {
  end_processes # in case the hold has expired
  write request "$(cat /proc/sys/kernel/random/uuid)"
  rm -f "$app/held"
  start_launcher
}

# An account that is already signed in gets its launcher now, detached from our connection.
start_launcher() {
  [ -z "$(old_loops)" ] && as_account lacks-launcher || return 0
  if [ -S /run/systemd/private ]; then
    as_account join systemd-run --quiet --collect --description="Launcher of $name" || exit
  else
    as_account join setsid -f </dev/null >/dev/null 2>&1
  fi
  read_clock
  deadline=$((now + PATIENCE_S))
  until as_account has-launcher; do
    read_clock
    [ "$now" -lt $deadline ] || die "the launcher of $name did not start: restart the machine"
    sleep 0.2
  done
}

start() {
  refuse_if_paused
  require_program
  refuse_twin
  close_copies
  if [ "$verb" != start ] || [ -e "$app/stopped" ] || [ -e "$app/held" ] || has_new_settings; then
    hold
    adopt_settings
    rm -f "$app/stopped"
    release
  else
    start_launcher
  fi
  describe
}

# next/ may hold the settings for a build that has not arrived, so keep the current ones.
restart() {
  [ ! -e "$app/stopped" ] || die "$(describe)"
  [ -e "$app/settings" ] || die "$name has not been started"
  refuse_if_paused
  hold
  close_copies
  release
  describe
}

describe() {
  if is_blocked; then echo "$name is $reason"
  elif as_account has-launcher; then echo "$name is started"
  else echo "$name starts when ${account:-someone} next signs in"
  fi
}

is_started() {
  [ ! -e "$paused" ] && [ -z "$(list_copies)" ] || return
  [ ! -e "$app/stopped" ] && [ ! -e "$app/held" ] && has_program && ! has_new_settings && ! as_account lacks-launcher
}

require_root() {
  [ "$(id -u)" = 0 ] || die "'preflight-app $verb' needs root: use become or sudo"
  umask 022
  cd /
}

# Set the values that own_status prints, and $build.
read_status() {
  app=$apps/$name
  read -r verdict uptime crashes ago last_cause <<END
$(as_account own-status 2>/dev/null | tr -cd 'a-z0-9 -')
END
  # The account wrote these, and some shells run commands that they find in arithmetic.
  case ${uptime#null}$crashes$ago in '' | *[!0-9]*) verdict=not-running uptime=null crashes=0 ;; esac
  if is_blocked; then
    case $reason in stopped*) verdict=stopped ;; paused*) verdict=paused ;; *) verdict=updating ;; esac
  fi
  build=$(head -n 1 "$app/build" 2>/dev/null | tr -d '\000-\037\177')
}

json_text() { if [ -n "$1" ]; then printf '%s' "$1" | sed 's/["\\]/\\&/g; s/^/"/; s/$/"/'; else echo null; fi; }

status_json() {
  separator=
  printf '['
  for name in $names; do
    read_status
    [ "$crashes" != 0 ] || ago=null
    printf '%s{"name":"%s","state":"%s","build":%s,' "$separator" "$name" "$verdict" "$(json_text "$build")"
    printf '"uptime_s":%s,"crashes":%s,' "$uptime" "$crashes"
    printf '"last_crash_s_ago":%s,"last_crash_cause":%s}' "$ago" "$(json_text "$last_cause")"
    separator=,
  done
  echo ']'
}

status_rows() {
  printf 'APP\tSTATE\tUPTIME\tCRASHES\tBUILD\n'
  for name in $names; do
    read_status
    if [ "$uptime" = null ]; then uptime=-; else uptime=$(duration "$uptime"); fi
    [ "$crashes" = 0 ] || crashes="$crashes, last $(duration "$ago") ago"
    printf '%s\t%s\t%s\t%s\t%s\n' "$name" "$verdict" "$uptime" "$crashes" "${build:--}"
  done
}

align_columns() {
  awk -F '\t' '
    { for (i = 1; i <= 5; i++) { cell[NR, i] = $i; if (length($i) > width[i]) width[i] = length($i) } }
    END { for (n = 1; n <= NR; n++) { for (i = 1; i < 5; i++) printf "%-" width[i] "s  ", cell[n, i]; print cell[n, 5] } }'
}

status() {
  case $* in '' | --json) ;; *) die "'preflight-app status' lists all apps, and takes only --json" ;; esac
  require_root
  names=$(ls $apps 2>/dev/null)
  if [ "$1" = --json ]; then status_json
  elif [ -z "$names" ]; then echo "this machine has no apps"
  else status_rows | align_columns
  fi
}

control() {
  case $name in '' | *[!A-Za-z0-9_-]*) false ;; *) [ -d "$app" ] ;; esac ||
    die "there is no app '$name'; this machine has:" $(ls $apps 2>/dev/null | grep . || echo none)
  require_root
  case $verb in
    start | start-afresh) start ;;
    restart) restart ;;
    program) print_program ;;
    other-copies) print_other_copies ;;
    hidden-crashes) print_hidden_crashes ;;
    stop) write stopped ''; close_app; echo "stopped $name" ;;
    remove) hold; rm -f "$app/settings"; rm -r "$app" && echo "removed $name" ;;
    health) find_account || die "$name has not been started"; as_account own-health ;;
    is-started) is_started && describe ;;
    hold) hold_folder ;;
    release) make_programs_executable; release_if_held; for_neighbours release_if_held ;; # after a failed swap
    renew)
      make_programs_executable
      ! has_program || has_twin || adopt_settings
      release
      for_neighbours release_if_held ;;
  esac
}

case $verb in
  start | start-afresh | restart | stop | remove | health | is-started | program | other-copies | hidden-crashes | hold | release | renew) control ;;
  status) shift; status "$@" ;;
  pause)
    refuse_name
    mkdir -p "$paused" && echo "an app that you close stays closed until the next boot, or 'preflight-app resume'" ;;
  resume) refuse_name; rm -df "$paused" ;;
  run)
    is_my_app || exit 0
    (umask 077 && mkdir -p "$state")
    $self launch "$name" 2>&1 | write_log ;;
  launch) claim_app; supervise ;;
  supervise) supervise ;;
  execute) execute ;;
  join) cd; enter_session && exec $self run "$name" ;;
  has-launcher) has_launcher ;;
  lacks-launcher) ! has_launcher && enter_session ;;
  own-health) health ;;
  own-status) own_status ;;
  *) die "usage: preflight-app start|stop|restart|health NAME, preflight-app status [--json], or preflight-app pause|resume" ;;
esac
