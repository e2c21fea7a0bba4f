# Carry the app's output to its log, and rotate that. Descriptor 7 is the app's terminal.
#
# Sets for itself: $file $keep_open $process $temporary $terminal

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
