# Close an app's processes in the order that lets them save, and by force after stop_timeout.
#
# Sets:
#   $killed: a message if that took force, or else nothing
# Sets for itself: $asked $later $limit $pid $pids $ready $runtimes $unasked

# --- Closing an app

# Set $runtimes to the runtimes of AppImages among $pids. Such a runtime passes no signal on. It
# serves the app's files until the app ends, and then cleans up.
find_appimage_runtimes() {
  set --
  for pid in $pids; do set -- "$@" "/proc/$pid/exe"; done
  runtimes=$(find "$@" -maxdepth 0 -lname '*.[Aa]pp[Ii]mage' 2>/dev/null)
}

is_appimage_runtime() { is_among "$1" "$runtimes"; }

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
  [ -n "$unasked" ] || return 0
  find_appimage_runtimes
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
