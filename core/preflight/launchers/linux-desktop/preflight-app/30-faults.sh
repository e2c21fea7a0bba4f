# Follow a running app's window, probe and reports, and grade what is amiss.
#
# Sets:
#   $window_pid $window_program: the process that has the window, and its name
#   $window_opened $window_lost $probe_failed: since when, or else nothing
#   $only_splash $never_passed: true while a slow start would explain a fault
#   $had_own_window: true once the command itself has had a window
#   $probe_pid $probe_tried: the running try, and when the last one began
#   $last_alive_at $silent_looks: the browser's last report, and the looks since
#   $phase $window_grade: the grade of the worst fault, and that of the window's
#   $fault $probe_fault: what is amiss, for the status
#   $fault_cause $window_cause $probe_cause: the same as the cause of a crash
# Sets for itself: $alive_at $ancestor $grade $tried_pid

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
    find_successors
    if find_window "$successors"; then find_window_owner "$successors"; fi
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
  find_members
  send_signal KILL "$members"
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
