# Judge an app by its launcher's status file, as the account, for "health" and "status".
#
# Sets:
#   $verdict $problem $uptime: the state, what is amiss, and the seconds for which the app has run
#   $page: what the browser's extension says of its page
#   $served $phase $started $crashes $crashed $unhealthy_until $last_cause $token $early_exits
#     $early_after $fault $forgiven: the launcher's variables, as read from that file
# Sets for itself: $began $failed_at $line $new_line $output $page_cause $page_since $record $remark
#   $reports $stamp

# --- Health, as the account

duration() {
  if [ "$1" -lt 120 ]; then echo "$1 s"
  elif [ "$1" -lt 7200 ]; then echo "$(($1 / 60)) min"
  elif [ "$1" -lt 172800 ]; then echo "$(($1 / 3600)) h"
  else echo "$(($1 / 86400)) d"
  fi
}

# Set what "report" wrote, and fail if that is outdated. Earlier launchers write only the first fields.
read_report() {
  line=$(head -n 1 "$state/$name.status" 2>/dev/null)
  IFS='|' read -r record token early_exits early_after fault forgiven <<END
$line
END
  read -r served phase started crashes crashed unhealthy_until last_cause <<END
$record
END
  case $phase in windowless | closed) phase=slow fault="has no window" ;; esac
  read_token
  forgiven=${forgiven:-0}
  if [ -z "$crashed" ]; then forget_crashes
  elif [ -z "$early_exits" ]; then early_exits=0
  elif [ "${latest:-$token}" != "$token" ]; then forgive_crashes # as the launcher is about to
  fi
  read_request
  [ "$served" = "$boot-$request" ]
}

# Judge a running browser by its extension's report: an uptime, a state since then, and any cause.
# Set $page to "shown", "failed", "unwatched", or "due" while there is reason to wait for it.
assess_page() {
  if [ -e "$state/$name.page" ]; then reports=$state; else find_reports; fi # an earlier launcher uses the disk
  read -r page_since page page_cause 2>/dev/null <"$reports/$name.page"
  if [ "$page" = required ] && [ -e "$reports/$name.alive" ]; then page=awaited; fi
  case $page in required | awaited | loading) has_lasted "$page_since" $PAGE_S || page=due ;; esac
  case $page in
    shown) ;;
    due) verdict=starting problem="has not drawn its page yet" ;;
    required) verdict=unhealthy problem="has not reported since its start: look at its screen and its log" page=failed ;;
    loading) verdict=unhealthy problem="has not drawn its page" page=failed ;;
    failed) verdict=unhealthy problem="shows an error instead of its page ($page_cause)" ;;
    *) page=unwatched ;;
  esac
}

# Set $verdict, $problem if something is amiss, $uptime if the app runs, and the count of crashes.
assess() {
  verdict=starting problem='' uptime='' page=''
  has_launcher || verdict=not-running
  if [ $verdict = not-running ] || ! read_report; then
    forget_crashes
    forgiven=0
    return
  fi
  read_clock
  problem=$fault
  case $phase in running | brief | slow | lasting | overdue) has_programs && uptime=$((now - started)) ;; esac
  case $phase in
    running | brief) [ "${uptime:--1}" -lt $HEALTHY_S ] || verdict=healthy ;;
    lasting | overdue) verdict=unhealthy ;;
  esac
  if [ "$now" -lt "$unhealthy_until" ]; then
    verdict=unhealthy problem="has crashed $crashes times ($last_cause)" # no age, since this text is stored
    [ "$crashes" != 1 ] || problem="has crashed in its first hour ($last_cause)"
  elif [ "$early_exits" -ge 3 ]; then
    verdict=unhealthy problem="keeps ending: it exited with 0 after $early_after s, $early_exits times in a row"
  elif [ "$name" = browser ] && [ $verdict = healthy ]; then
    assess_page
  fi
}

# Pass on short lines of valid UTF-8, without the characters that control a terminal or end a line.
plain_lines() {
  cut -b -500 | iconv -c -f UTF-8 -t UTF-16LE | iconv -f UTF-16LE -t UTF-8 | # glibc's UTF-8 goes beyond Unicode
    LC_ALL=C sed -E 's/[[:cntrl:]]|\xc2[\x80-\x9f]|\xe2\x80[\xa8-\xae]//g'
} 2>/dev/null

has_details() { find_reports; [ -f "$reports/$name.details" ]; }
print_details() { head -n 2 "$reports/$name.details"; }

# Print a line each: the verdict with its figures, its reason, and a running app's details and remark.
own_status() {
  assess
  read_clock
  echo "$verdict ${uptime:-null} $crashes $forgiven $((now - crashed)) $last_cause"
  case $verdict:$uptime in
    not-running:*) if enter_session; then problem="it has no launcher: run 'preflight-app start $name'"; fi ;;
    healthy:*) [ "$page" != unwatched ] || problem="page not watched" ;;
    starting:) problem=${problem:-waits for its start} ;;
    starting:*) problem=${problem:-has been up for less than $HEALTHY_S s} ;;
  esac
  printf '%s\n' "$problem" | sed 's|//[^/]*@|//|' # without a password
  if [ -n "$uptime" ] && has_details; then print_details; fi
}

# Print the app's last three distinct lines since its deploy or sign-in, as one short and plain line.
print_last_output() (
  export LC_ALL=C
  stamp='[0-9-]{10} [0-9:]{8} preflight: '
  tail -c 50000 "$state/$name.log" | tr '\r\t' '\n ' | tac | sed -E "/${stamp}supervising /,\$d; s/$stamp.*//; \\|^$self: |d" |
    sed -E 's/\x1b\[[0-9;?]*[A-Za-z]|\xc2[\x80-\x9f]|[[:cntrl:]]//g; s/^ +| +$//g' | cut -b -250 |
    awk '$0 != "" && !seen[$0]++ && ++count <= 3 { text = $0 (count > 1 ? " | " text : "") } END { printf "%s", text }' |
    tail -c 250 | iconv -c -f UTF-8 -t UTF-8
) 2>/dev/null

fail_health() {
  output=$(print_last_output)
  [ -z "$output" ] || die "$name $1; last output: $output"
  die "$name $1: see $state/$name.log"
}

fail_without_launcher() {
  [ -z "$(old_loops)" ] || die "$name was started by an earlier release: run 'preflight-app restart $name'"
  if enter_session; then die "$name is not running: run 'preflight-app start $name'"; fi
  die "$name is not running: it starts when $USER next signs in"
}

# Succeed if the app was running at the last look, is still too young, and has no new status.
is_only_too_young() {
  [ -n "$uptime" ] && ! is_blocked && ! has_lasted "$started" $HEALTHY_S &&
    IFS='' read -r new_line 2>/dev/null <"$state/$name.status" && [ "$new_line" = "$line" ]
}

own_health() {
  read_clock
  began=$now failed_at=''
  while ! is_blocked; do
    assess
    if [ $verdict = healthy ] && [ -z "$problem" ]; then
      remark=''
      if has_details; then remark=$(print_details | sed 1d | plain_lines); fi
      printf '%s\n' "$name has been running for $uptime s${remark:+; $remark}"
      [ -z "$remark" ] || warn app_remark "$name: $remark" # a report leaves out the message of a check that passes
      return
    elif [ $verdict = not-running ]; then
      if [ "$now" -ge $BOOT_S ] || has_lasted "$began" $PATIENCE_S; then fail_without_launcher; fi
    elif [ "$page" = failed ]; then
      # An apply may just have brought the server back. The browser's own output would explain nothing.
      failed_at=${failed_at:-$now}
      if has_lasted "$failed_at" $REPAIR_S; then die "$name $problem"; fi
    elif [ $verdict = unhealthy ] || { [ "$page" != due ] && has_lasted "$began" $PATIENCE_S; }; then
      fail_health "${problem:-does not stay up}"
    fi
    sleep 1
    while is_only_too_young; do sleep 1; done
  done
  die "$name is $reason"
}
