# Print the status of all apps, as a table or as JSON. This runs as root.
#
# Sets:
#   $name $app: each app in turn
#   $verdict $uptime $crashes $forgiven $ago $last_cause $why $details $remark $declared $build: its
#     row
# Sets for itself: $note

# --- Status, as root

read_status() {
  app=$apps/$name declared=false
  { read -r verdict uptime crashes forgiven ago last_cause; read -r why; read -r details; read -r remark; } <<END
$(as_account own-status 2>/dev/null | plain_lines)
END
  # The account wrote these, and some shells run commands that they find in arithmetic.
  case ${uptime#null}$crashes$forgiven$ago in '' | *[!0-9]*) verdict=not-running uptime=null crashes=0 forgiven=0 ;; esac
  case $verdict in *[!a-z-]*) verdict=not-running ;; esac
  [ -e "$app/settings" ] || why="its first apply has not started it yet"
  [ "$verdict" != not-running ] || why=${why:-its account is not signed in}
  if is_blocked; then
    case $reason in
      stopped*) verdict=stopped why="by hand${reason#stopped}" ;;
      paused*) verdict=paused why=${reason#paused } ;;
      *) verdict=updating why=$reason ;;
    esac
  fi
  if grep -qsx declared "$app/stopped"; then declared=true why="as the playbook says"; fi
  build=$(head -n 1 "$app/build" 2>/dev/null | tr -d '\000-\037\177')
}

json_text() { if [ -n "$1" ]; then printf '%s' "$1" | sed 's/["\\]/\\&/g; s/^/"/; s/$/"/'; else echo null; fi; }

status_objects() {
  for name in $(app_names); do
    read_status
    [ "$crashes" != 0 ] || ago=null
    printf '{"name":"%s","state":"%s","build":%s,' "$name" "$verdict" "$(json_text "$build")"
    printf '"reason":%s,"is_declared":%s,' "$(json_text "$why")" "$declared"
    [ -z "$details$remark" ] || printf '"details":%s,"remark":%s,' "$(json_text "$details")" "$(json_text "$remark")"
    printf '"uptime_s":%s,"crashes":%s,"forgiven_crashes":%s,' "$uptime" "$crashes" "$forgiven"
    printf '"last_crash_s_ago":%s,"last_crash_cause":%s}\n' "$ago" "$(json_text "$last_cause")"
  done
}

status_rows() {
  printf 'APP\tSTATE\tUPTIME\tCRASHES\tBUILD\tREASON\n'
  for name in $(app_names); do
    read_status
    if [ "$uptime" = null ]; then uptime=-; else uptime=$(duration "$uptime"); fi
    [ "$crashes" = 0 ] || crashes="$crashes, last $(duration "$ago") ago"
    [ "$forgiven" = 0 ] || crashes="$crashes, and $forgiven before a change"
    printf '%s\t%s\t%s\t%s\t%s\t%s\n' "$name" "$verdict" "$uptime" "$crashes" "${build:--}" "${why:--}"
    for note in "$details" "$remark"; do [ -z "$note" ] || printf '  %s\n' "$note"; done
  done
}

# A line without columns is a note on the row above it.
align_columns() {
  awk -F '\t' '
    NF == 1 { cell[rows, 6] = cell[rows, 6] "\n" $0; next }
    { rows++; for (i = 1; i <= 6; i++) { cell[rows, i] = $i; if (length($i) > width[i]) width[i] = length($i) } }
    END { for (n = 1; n <= rows; n++) { for (i = 1; i < 6; i++) printf "%-" width[i] "s  ", cell[n, i]; print cell[n, 6] } }'
}

status() {
  case $* in '' | --json) ;; *) die "'preflight-app status' lists all apps, and takes only --json" ;; esac
  require_root
  if [ "$1" = --json ]; then printf '[%s]\n' "$(status_objects | paste -sd,)"
  elif [ -z "$(app_names)" ]; then echo "this machine has no apps"
  else status_rows | align_columns
  fi
  if [ $# = 0 ]; then print_kiosk_outputs; fi
}
