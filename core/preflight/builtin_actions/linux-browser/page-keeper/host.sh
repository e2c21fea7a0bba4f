#!/bin/sh
# Written by preflight/linux-browser. Does for keeper.js what an extension cannot do.
#
# Chromium starts this "native messaging host" for each request, as the kiosk's account, with the
# environment of browser.sh and the app's log as stderr. A message is JSON, after four bytes of length.

export LC_ALL=C

log() { printf '%s preflight: %s\n' "$(date '+%F %T')" "$*" >&2; }
read_bytes() { dd bs=1 count="$1" 2>/dev/null; }
escape_json() { printf %s "$1" | tr -d '\000-\037' | sed 's/["\\]/\\&/g'; }

reply() {
  for bits in 0 8 16 24; do
    byte=$((${#1} >> bits & 255))
    printf '%b' "\\0$((byte / 64))$((byte / 8 % 8))$((byte % 8))" # in octal
  done
  printf %s "$1"
  exit
}

# Print the processes of this browser's pages that do not sleep. They share the launcher's mark with us.
busy_renderers() {
  grep -lsxF "$(grep '^Max file locks' /proc/self/limits)" /proc/[0-9]*/limits | while IFS=/ read -r _ _ pid _; do
    read -r stat <"/proc/$pid/stat" || continue
    case ${stat##*) } in [RDT]*) ;; *) continue ;; esac
    case $(tr '\0' ' ' <"/proc/$pid/cmdline") in
      *--extension-process*) ;;
      *--type=renderer*) echo "$pid" ;;
    esac
  done
} 2>/dev/null

# Takes the seconds since the page last answered, and "crashed" or "hung".
report_crash() {
  log "the page $2: back to the start page"
  IFS=. read -r now _ </proc/uptime
  # A launcher of an earlier release, which runs until the next restart, takes no report.
  [ -z "$PREFLIGHT_CRASHES" ] || echo "$((now - $1)) its page $2" >>"$PREFLIGHT_CRASHES"
}

# Takes a file that preflight-app reads, and any words. In place, so a reader never finds it empty.
report() {
  IFS=. read -r now _ </proc/uptime
  [ -z "$1" ] || echo "$now $2" 1<>"$1"
}

# Print a text that changes with the files of linux-kiosk's site_folder, if that is what we show.
# The build's label would not do: an apply writes it only after it has started the browser again.
print_site_stamp() {
  [ "$PREFLIGHT_PAGE" = http://127.0.0.1:28417/ ] || return 0
  find /var/lib/preflight-kiosk/site/ -name .preflight-partial -prune -o ! -type d -printf '%P %s %C@\n' | sort | cksum
}

# A browser from before an upgrade calls this file too, and lacks the newer variables.
print_settings() {
  printf '{"url": "%s", "idle_minutes": %s, ' "$(escape_json "$PREFLIGHT_PAGE")" "$PREFLIGHT_IDLE_MINUTES"
  printf '"kiosk": %s, "site_stamp": "%s", ' "${PREFLIGHT_KIOSK:-null}" "$(print_site_stamp)"
  printf '"refresh_seconds": %s, ' "${PREFLIGHT_REFRESH_SECONDS:-0}"
  printf '"next_urls": %s, "tab_urls": %s}' "${PREFLIGHT_NEXT_URLS:-[]}" "${PREFLIGHT_TAB_URLS:-[]}"
}

length=$(read_bytes 4 | od -An -tu4 | tr -d ' ')
read -r verb words <<END
$(read_bytes "$length" | cut -d '"' -f 4)
END
case $verb in
  settings) reply "$(print_settings)" ;;
  logins) reply "{\"urls\": $(cat /etc/preflight/kiosk/logins.json)}" ;;
  alive) report "$PREFLIGHT_ALIVE" ;;
  page) report "$PREFLIGHT_REPORT" "$words" ;;
  busy) reply "{\"pids\": [$(busy_renderers | paste -sd,)]}" ;;
  monitors) [ "$(timeout 5 wlopm 2>/dev/null | cut -d ' ' -f 2 | sort -u)" != off ] || reply '{"areOff": true}' ;;
  kill) kill -KILL "$words" ;;
  reset-keyboard) pkill -x -U "$(id -u)" squeekboard ;; # a visitor may have left it on emoji. linux-kiosk restarts it
  crash) report_crash "${words% *}" "${words#* }" ;;
  log) log "$words" ;;
esac
reply '{}'
