# Close an app and keep it closed during a swap, with the others of its folder. This runs as root.
#
# Sets:
#   $name $app: each neighbour in turn, and then this app again
# Sets for itself: $deadline $each $failed $given $held_boot $held_until $loops $own $pid $real
#   $second $swapped $word

# --- Holds, as root

app_names() { ls $apps 2>/dev/null; }
write() { echo "$2" >"$app/$1.new" && mv -f "$app/$1.new" "$app/$1" || exit; }

# During a pause, an app that we closed would not come back.
refuse_if_paused() { [ ! -e "$paused" ] || die "$name is paused: run 'preflight-app resume' first"; }

# The loop of release 0.4.0 has no mark, and ignores our files until its browser ends.
old_loops() {
  [ "$name" = browser ] || return 0
  for pid in $(pgrep -xf '(/bin/)?sh /etc/preflight/browser.sh( again)?'); do
    if [ "/proc/$pid/root$app" -ef "$app" ]; then echo "$pid"; fi
  done
}

close_and_report() {
  end_processes "$1"
  [ -n "$killed" ] || return 0
  warn app_killed "$killed"
  log "$killed" | as_account append-to-log 2>/dev/null || true
}

close_app() {
  close_and_report processes
  [ -n "$(old_loops)" ] || return 0
  for second in $(seq 0 $PATIENCE_S); do
    loops=$(old_loops | paste -sd,)
    [ -n "$loops" ] || return 0
    if [ "$second" = 0 ]; then pkill -P "$loops"; elif [ "$second" -gt $CLOSE_S ]; then pkill -KILL -P "$loops"; fi
    sleep 1
  done
  die "$name does not end: restart the machine"
}

# The apps of one folder are closed in turn, so the hold allows for the time that each may take.
block() {
  read_clock
  deadline=$((now + HOLD_S))
  for each in $(app_names); do deadline=$((deadline + $(print_stop_timeout "$apps/$each"))); done
  write held "$boot $deadline"
}

hold() { block; close_app; }

# A cancel leaves us one second. That is too short for "release", which would also signal an app that
# is still saving. So let the hold expire soon. Its file stays, and "start" later finishes the job.
shorten_hold() {
  read -r held_boot held_until 2>/dev/null <"$app/held" || return 0
  read_clock
  deadline=$((now + NOTICE_S))
  [ -z "$(processes)" ] || deadline=$((deadline + $(print_stop_timeout "$app")))
  [ "$held_until" -le $deadline ] || write held "$held_boot $deadline"
}

# Succeed if this app's folder, its command or an argument lies in the given folder.
runs_from() (
  given=$(realpath -ms "$1") real=$(realpath -m "$1")
  read_settings "$app" && . "$app/settings" # the second sets our arguments
  if [ -d "$folder" ]; then cd "$folder" || exit; fi
  for word in "$folder" "$@"; do
    case " $word " in *[\ =:,\"\']"$given"[/\ :,\;\"\']*) exit 0 ;; esac
    case $(realpath -m -- "${word#file://}")/ in "$real"/*) exit 0 ;; esac
  done
  exit 1
) 2>/dev/null

# Call a function for each other app that runs from this one's folder, and is not stopped.
for_neighbours() {
  read_settings "$app/next" && [ -n "$folder" ] || return 0
  swapped=$folder own=$name failed=0
  for name in $(app_names); do
    app=$apps/$name
    if [ "$name" != "$own" ] && [ -e "$app/settings" ] && [ ! -e "$app/stopped" ] && runs_from "$swapped"; then
      ("$1") || failed=1
    fi
  done
  name=$own app=$apps/$own
  return $failed
}

# Block all before closing any, since one may not survive the end of another.
hold_folder() {
  [ -e "$app/stopped" ] || refuse_if_paused
  for_neighbours refuse_if_paused && for_neighbours block && hold && close_copies && for_neighbours close_app
}

release() {
  close_and_report processes # in case the hold has expired
  write request "$(cat /proc/sys/kernel/random/uuid)"
  rm -f "$app/held"
  start_launcher
}

release_if_held() { [ ! -e "$app/held" ] || release; }
