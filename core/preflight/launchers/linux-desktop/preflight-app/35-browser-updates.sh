# Notice that a package update has replaced the running browser.
#
# Sets for itself: $executable $pid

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
