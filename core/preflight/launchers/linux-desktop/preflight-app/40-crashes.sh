# Count crashes, delay the next start, and write the status file.
#
# Sets:
#   $crashes $crashed $last_cause: how many count, and the last one's time and cause
#   $forgiven: how many came before a change to the machine
#   $unhealthy_until: the uptime up to which they make the app unhealthy
#   $early_exits $early_after: the quick exits with 0 in a row, and the last one's seconds
#   $token $changed_at: the last change that was noticed, and when
#   $first_start: when the first hour began, by the wall clock
#   $due $delay: the uptime of the next start, and the wait after that
#   $reported: the line in the status file
# Sets for itself: $answered $line $noted $page_cause

# --- Crashes, and the status file

forget_crashes() { crashes=0 crashed=0 unhealthy_until=0 last_cause='' early_exits=0 early_after=0; }
forgive_crashes() { forgiven=$((forgiven + crashes)); forget_crashes; }

# Takes the phase: "waiting" for a start, "running", a fault's grade, or "ending". Then what is amiss.
report() {
  line="$boot-$served $1 $started $crashes $crashed $unhealthy_until $last_cause|$token|$early_exits|$early_after|$2|$forgiven"
  if [ "$line" = "$reported" ] && [ -e "$state/$name.status" ]; then return; fi
  # Writing in place also works on a full disk. Readers take the first line.
  printf '%s\n' "$line" 2>/dev/null 1<>"$state/$name.status" && reported=$line
}

# The first hour begins once for each request or change, and not again after a reboot.
note_first_start() {
  read -r noted first_start 2>/dev/null <"$state/$name.first-start" && [ "$noted" = "$served$token" ] && return
  first_start=$(date +%s)
  echo "$served$token $first_start" 2>/dev/null >"$state/$name.first-start"
}

# A change to the machine may be the repair, so the app begins with a clean record. Call read_token first.
follow_change() {
  [ "${latest:-$token}" != "$token" ] || return 0
  [ "$crashes" = 0 ] || log "the machine has changed, so earlier crashes no longer count"
  read_clock
  token=$latest changed_at=$now delay=1 due=0
  forgive_crashes
  [ -z "$first_start" ] || note_first_start
}

count_crash() {
  if [ -n "$signed_in" ] && ! has_lasted "$signed_in" $SIGN_IN_S; then
    log "a crash so soon after the sign-in is not unhealthy by itself"
  elif [ $(($(date +%s) - first_start)) -lt $HOUR_S ] || { [ "$crashes" != 0 ] && ! has_lasted "$crashed" $HOUR_S; }; then
    unhealthy_until=$((now + HOUR_S))
  fi
  crashes=$((crashes + 1)) crashed=$now last_cause=$1 early_exits=0
}

# The browser outlives its page, so its extension reports those crashes. Each line has the uptime at
# which the page last answered, and the cause.
follow_page_crashes() {
  [ -s "$PREFLIGHT_CRASHES" ] && mv -f "$PREFLIGHT_CRASHES" "$PREFLIGHT_CRASHES.read" || return 0
  while read -r answered page_cause; do
    if [ "$answered" -lt "$changed_at" ]; then forgiven=$((forgiven + 1)); else count_crash "$page_cause"; fi
  done <"$PREFLIGHT_CRASHES.read"
}

# Record how the app has ended after the given number of seconds, and set the time of its next start.
schedule_restart() {
  if [ -n "$cause" ]; then
    count_crash "$cause"
    [ "$1" -lt $STABLE_S ] || delay=1
  elif [ "$1" -lt $HEALTHY_S ]; then
    early_exits=$((early_exits + 1)) early_after=$1
  else
    delay=1 early_exits=0
  fi
  log "next start in $delay s"
  due=$((now + delay))
  delay=$((delay * 2 > MAX_DELAY_S ? MAX_DELAY_S : delay * 2))
}
