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
#
# The launcher keeps its log, its status, a lock and the desktop's variables in the account's
# ~/.local/state/preflight. Root reads none of them.
#
# An app's processes are recognised by a mark: their limit of file locks, which Linux hands down to
# every child but does not enforce. Other marks get lost: a stub's child changes its parent, a daemon
# its session, and Chromium and Electron leave their cgroup and overwrite their environment.

CLOSE_S=5         # from SIGTERM to SIGKILL
HEALTHY_S=15      # an app that has not crashed is healthy at this age
STABLE_S=60       # a shorter run counts as a crash
CRASH_LOOP=3      # crashes in a row
WINDOW_S=30       # behind a stub, from the end of one window to the next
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

# Set $pid to a process of the app that passes the given test. A crash reporter does not count.
find_process() {
  for pid in $(processes); do
    ! grep -qsiE 'crash.?(pad|hand|help|report)|^dbus-' "/proc/$pid/comm" && ${1:-true} "$pid" && return
  done
  return 1
}

end_processes() {
  read_clock
  asked=$now signal=TERM
  while pids=$(processes); [ -n "$pids" ]; do
    [ $((now - asked)) -lt $PATIENCE_S ] || die "$name does not end: restart the machine"
    kill -$signal $pids 2>/dev/null
    sleep 0.1
    read_clock
    if [ $((now - asked)) -gt $CLOSE_S ]; then signal=KILL; else signal=0; fi
  done
}

# --- The launcher, which runs as the account

log() { echo "$(date '+%F %T') preflight: $*"; }
report() { echo "$boot-$served $1 $started $crashes" 2>/dev/null >"$state/$name.status"; }
is_my_app() { read_settings "$app" && { [ -z "$account" ] || [ "$(id -un)" = "$account" ]; }; }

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
  sleep 1
  ticks=$((ticks + 1))
  [ $((ticks % 5)) != 0 ] || leave_with_session
}

wait_while_alive() {
  while is_alive "$1"; do tick; done
  read_clock
}

# Look twice, since one look can miss a process that is just handing over to its child.
has_processes() { find_process || find_process; }

# Behind a stub, the app is the process with a window. The others are helpers, or still loading.
follow_stub() {
  log "the processes that it started are still running"
  window_ended= phase=running
  [ $((now - started)) -lt $STABLE_S ] || window_ended=$now # the command itself was the app
  while has_processes; do
    read_clock
    if find_process has_window; then
      log "process $pid has a window"
      phase=running
      report $phase
      wait_while_alive "$pid"
      window_ended=$now
    elif [ -n "$window_ended" ] && [ $((now - window_ended)) -ge $WINDOW_S ]; then
      log "only processes without a window are left"
      return
    else
      [ $phase = windowless ] || report windowless
      phase=windowless
      tick
    fi
  done
  log "its last process has ended"
}

# Start the app, and return when it has ended. A command that exits with 0 may have been a stub.
run_once() {
  reopen_log
  log "starting $program"
  prlimit --locks="$(mark):" $self execute "$name" </dev/null 8>&- 9>&- &
  wait_while_alive $!
  wait $!
  code=$?
  log "$program ended with exit code $code"
  if [ $code = 0 ] && has_processes; then follow_stub; fi
  end_processes
}

supervise() {
  read_request
  served=$request crashes=0 delay=1 due=0 ticks=0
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
    started=$now
    report running
    run_once
    read_request
    if is_blocked || [ "$request" != "$served" ]; then
      log "closed on request"
    else
      if [ $((now - started)) -lt $STABLE_S ]; then crashes=$((crashes + 1)); else crashes=0 delay=1; fi
      log "next start in $delay s"
      due=$((now + delay))
      delay=$((delay * 2 > MAX_DELAY_S ? MAX_DELAY_S : delay * 2))
    fi
    report waiting
  done
}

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

not_running() {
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
    read_request
    if ! has_launcher; then
      [ "$now" -lt $BOOT_S ] && [ "$now" -lt $deadline ] || not_running
    elif read -r served phase since crashes 2>/dev/null <"$state/$name.status" && [ "$served" = "$boot-$request" ]; then
      if [ "$phase" = running ] && [ $((now - since)) -ge $((crashes ? STABLE_S : HEALTHY_S)) ] && find_process; then
        echo "$name has been running for $((now - since)) s"
        return
      fi
      [ "$phase" != waiting ] || [ "$crashes" -lt $CRASH_LOOP ] || unhealthy "has crashed $crashes times in a row"
      [ "$phase" != windowless ] || [ "$now" -lt $deadline ] || unhealthy "has no window, and its command has ended"
    fi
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

hold() {
  read_clock
  write held "$boot $((now + HOLD_S))"
  end_processes
}

release() {
  end_processes # in case the hold has expired
  write request "$(cat /proc/sys/kernel/random/uuid)"
  rm -f "$app/held"
  start_launcher
}

# An account that is already signed in gets its launcher now, detached from our connection.
start_launcher() {
  as_account lacks-launcher || return 0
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
  [ ! -e "$paused" ] || return
  [ ! -e "$app/stopped" ] && [ ! -e "$app/held" ] && has_program && ! has_new_settings && ! as_account lacks-launcher
}

control() {
  case $name in '' | *[!A-Za-z0-9_-]*) false ;; *) [ -d "$app" ] ;; esac ||
    die "there is no app '$name'; this machine has:" $(ls $apps 2>/dev/null | grep . || echo none)
  [ "$(id -u)" = 0 ] || die "'preflight-app $verb' needs root: use become or sudo"
  umask 022
  cd /
  case $verb in
    start | start-afresh) start ;;
    restart) restart ;;
    program) print_program ;;
    stop) write stopped ''; end_processes; echo "stopped $name" ;;
    remove) hold; rm -f "$app/settings"; rm -r "$app" && echo "removed $name" ;;
    health) find_account || die "$name has not been started"; as_account own-health ;;
    is-started) is_started && describe ;;
    hold) [ -e "$app/stopped" ] || refuse_if_paused; hold ;;
    release) [ ! -e "$app/held" ] || { make_programs_executable; release; } ;; # after a failed swap
    renew) make_programs_executable; ! has_program || has_twin || adopt_settings; release ;;
  esac
}

case $verb in
  start | start-afresh | restart | stop | remove | health | is-started | program | hold | release | renew) control ;;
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
  *) die "usage: preflight-app start|stop|restart|health NAME, or preflight-app pause|resume" ;;
esac
