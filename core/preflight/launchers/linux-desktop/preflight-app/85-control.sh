# Root's verbs for an app: start, stop, restart, health, and those that the actions and sync call.
#
# Sets:
#   $name $app: each app in turn, for the health of all
# Sets for itself: $has_checked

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

print_declared_stop() {
  [ -e "$app/stopped" ] && grep -qsx declared "$app/stopped" && echo "$name is stopped, as the playbook says"
}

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

# Succeed if "start" has nothing to do. The same search for copies then also gives the warning.
is_started() {
  [ ! -e "$paused" ] && [ -e $changed ] && [ ! -e "$app/stopped" ] && [ ! -e "$app/held" ] || return
  has_program && ! has_new_settings && ! find_copies || return
  if as_account has-launcher; then echo "$name is started"
  elif as_account lacks-launcher; then return 1
  else describe
  fi
  warn_of_other_copy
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
    is-started) is_started ;;
    program) print_program ;;
    processes) processes ;;
    other-copies) find_outsiders; warn_of_other_copy ;;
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
