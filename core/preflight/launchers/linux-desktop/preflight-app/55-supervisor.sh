# The launcher itself, which runs as the account: start the app, watch it, and start it again. Read
# it from the end: launch_with_log, launch, supervise, run_once, watch_app.
#
# Sets:
#   $served $signed_in: the request that it began with, and the uptime of the sign-in
#   $command_pid $started $ticks: the command, its start, and the looks so far
#   $code $exited $cause: its exit code and end, and the cause if that was a crash
#   $handed_over $handover_from: whether successors count as the app, and from which start
#   $reports: the folder for the app's reports, whose paths it exports as PREFLIGHT_ variables
# Resets, for the faults and the crashes: $had_own_window $probe_tried $never_passed $probe_fault
#   $probe_cause $probe_failed $last_alive_at $silent_looks $window_cause $probe_pid $early_exits
#   $token $delay $due $first_start $reported $forgiven $changed_at
# Sets for itself: $awaited $deadline $lasted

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
