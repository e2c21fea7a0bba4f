# Run the verb. This must come last, since it calls the other parts.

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
