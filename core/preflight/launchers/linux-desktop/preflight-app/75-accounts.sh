# Let root act as the app's account, and start a launcher there.
#
# Sets:
#   $account: for a browser of all accounts, the one that runs it
#   $group $home: the account's
# Sets for itself: $began $entry $pid $task

# --- The app's account, as root

# A browser may be for all accounts. Then the one that runs it counts.
find_account() {
  read_settings "$app" || return
  [ -z "$account" ] || return 0
  pid=$(pgrep -nf "$self (run|join) $name\$") && account=$(stat -c %U "/proc/$pid")
}

look_up_account() {
  # name:password:uid:gid:comment:home:shell
  case $entry in "$account":*) ;; *) entry=$(getent passwd "$account") ;; esac
  group=${entry#*:*:*:} home=${entry#*:*:*:*:*:}
  group=${group%%:*} home=${home%%:*}
}

# Run a verb as the app's account. Further arguments are a command that runs it.
as_account() {
  task=$1
  shift
  find_account || return
  look_up_account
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
