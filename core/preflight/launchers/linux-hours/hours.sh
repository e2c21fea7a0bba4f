#!/bin/sh
# Written by preflight/linux-kiosk. Keeps the screen dark and silent outside its screen_hours.
#
#   hours.sh          follows the timetable for as long as the kiosk's session lasts
#   hours.sh wake     shows the picture for a while, without sound. A capture runs it in that session
#   hours.sh report   tells an apply if it is outside the hours
#   hours.sh remove   ends the hours, and waits for the session to restore the sound. For root
#
# It looks at the clock every few seconds, and sets no timer. So a boot, summer time, a corrected
# clock and a TV that comes back need no code of their own.
#
# It switches on only what it has switched off, and so keeps two lists of names. That of the monitors
# is in memory. That of the sound outputs ("sinks") is on the disk, because a mute outlasts a reboot.

# shellcheck source=/dev/null # the files that we source exist only on the target

TICK_S=5
WAKE_S=300
DRAW_S=2    # for an app to draw again, which it does not do in the dark
SETTLE_S=3  # for the sound server to load or save the state of a sink
ANSWER_S=20 # for labwc or the sound server
REMOVE_S=60

folder=/etc/preflight/kiosk
# Its lines are like "Tue 09:30 18:00", "2027-05-15 10:00 24:00" and "2027-12-24 closed". Those of a
# date replace those of its weekday. They are in the order of time, and none passes midnight.
timetable=$folder/timetable
darkened=$XDG_RUNTIME_DIR/preflight-darkened # capture.sh reads it too
woken=$XDG_RUNTIME_DIR/preflight-woken       # has the uptime at which a wake ends
muted_in_home=.local/state/preflight/muted-sinks
muted=$HOME/$muted_in_home
export LC_ALL=C
unset TZ

ask() { timeout $ANSWER_S "$@" </dev/null 2>/dev/null; }
uptime_s() { cut -d. -f1 /proc/uptime; }
is_listed() { grep -qsxF -- "$1" "$2"; }

is_closed() {
  [ -e $timetable ] && awk -v clock="$(date '+%F %a %H:%M')" '
    BEGIN { split(clock, now); date = now[1]; day = now[2]; time = now[3] }
    $1 == date { day = date }
    $2 <= time && time < $3 { is_open[$1] = 1 }
    END { exit (day in is_open) }' $timetable
}

# --- The picture

list_monitors() { ask wlopm | sed -n "s/ $1\$//p"; } # that are "on", or "off"
is_woken() { [ -s "$woken" ] && [ "$(uptime_s)" -lt "$(cat "$woken")" ]; }

darken() {
  for monitor in $(list_monitors on); do
    is_listed "$monitor" "$darkened" || echo "$monitor" >>"$darkened"
    ask wlopm --off "$monitor"
  done
}

# wlopm succeeds even if a monitor refuses, so the list stays until none of them is off.
light() {
  [ -e "$darkened" ] || return 0
  while read -r monitor; do ask wlopm --on "$monitor"; done <"$darkened"
  monitors=$(ask wlopm) || return
  echo "$monitors" | sed -n 's/ off$//p' | grep -qxFf "$darkened" || rm "$darkened"
}

# Without the lock, the session could darken a screen that a capture has just woken.
switch_picture() {
  flock 8
  if is_closed && ! is_woken; then darken; else light; fi
} 8>"$darkened.lock"

wake() {
  is_closed || [ -e "$darkened" ] || return 0
  echo $(($(uptime_s) + WAKE_S)) >"$woken.$$" && mv "$woken.$$" "$woken"
  if [ -e "$darkened" ]; then pause=$DRAW_S; else pause=0; fi
  switch_picture
  sleep $pause
}

# --- The sound

# list_sinks prints the number and the name of each. Only the name outlasts a reboot.
if command -v pactl >/dev/null; then # it comes with PulseAudio, and also works with PipeWire
  list_sinks() { ask pactl list short sinks | cut -f 1,2; }
  is_audible() { ask pactl get-sink-mute "$1" | grep -qx 'Mute: no'; }
  set_mute() { ask pactl set-sink-mute "$1" "$2"; }
else
  list_sinks() {
    ask pw-cli list-objects Node | awk -F '"' '
      /^[ \t]*id [0-9]+,/ { split($0, words, " "); number = words[2] + 0; name = class = "" }
      $1 ~ /node\.name = $/ { name = $2 }
      $1 ~ /media\.class = $/ { class = $2 }
      name && class == "Audio/Sink" { print number, name; class = "" }'
  }
  is_audible() { ask wpctl get-volume "$1" | grep -qx 'Volume: [0-9.]*'; }
  set_mute() { ask wpctl set-mute "$1" "$2"; }
fi

# All sinks, since the sound moves to another when a dark TV takes its own away. A sink that cannot
# be listed, as on a full disk, stays on: nothing would switch it on again.
mute() {
  list_sinks | while read -r number name; do
    [ "$name" != auto_null ] || continue # the server's placeholder while it has no sink
    is_audible "$number" || continue
    if ! is_listed "$name" "$muted"; then
      mkdir -p "${muted%/*}"
      printf '%s\n' "$name" >>"$muted" || continue
      sync "$muted"
    fi
    set_mute "$number" 1
  done
}

# A sink stays listed until it has been on for a moment, and that is on the disk. Otherwise the server
# could bring back last night's mute: just after the sink appears, or after a power cut.
unmute() {
  [ -e "$muted" ] || return 0
  list_sinks | while read -r number name; do
    is_listed "$name" "$muted" || continue
    set_mute "$number" 0
    sleep $SETTLE_S
    is_audible "$number" || continue
    sync -f "$muted"
    sed -i "$(grep -nxF -m 1 -- "$name" "$muted" | cut -d: -f1)d" "$muted"
  done
  [ -s "$muted" ] || rm "$muted"
}

# --- The commands

follow() {
  . /etc/preflight/session.sh
  claim_session hours
  while session_lasts && { [ -e $timetable ] || [ -e "$darkened" ] || [ -e "$muted" ]; }; do
    switch_picture
    if is_closed; then mute; else unmute; fi
    sleep $TICK_S
  done
}

# Prints "until Tue 09:30", with the date if that is a week or more away. It tries each day, up to a
# week after the last date. Not every awk has functions for dates.
dark_until() {
  awk -v clock="$(date '+%Y %m %d %u %H:%M')" '
    function next_day(  is_leap, days) {
      is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
      days = month == 2 ? 28 + is_leap : (month ~ /^(4|6|9|11)$/ ? 30 : 31)
      if (++day > days) { day = 1; month++ }
      if (month > 12) { month = 1; year++ }
      weekday = weekday % 7 + 1
    }
    { starts[$1] = starts[$1] " " ($2 == "closed" ? "" : $2) }
    /^2[0-9][0-9][0-9]-/ { last_date = $1 }
    END {
      split(clock, now); year = now[1]; month = now[2] + 0; day = now[3]; weekday = now[4]
      for (ahead = 0; after_last <= 7; ahead++) {
        date = sprintf("%04d-%02d-%02d", year, month, day)
        name = substr("MonTueWedThuFriSatSun", 3 * weekday - 2, 3)
        count = split(starts[(date in starts) ? date : name], times)
        for (i = 1; i <= count; i++) {
          if (ahead || times[i] > now[5]) { print "until", name (ahead < 7 ? "" : " " date), times[i]; exit }
        }
        if (date > last_date) after_last++
        next_day()
      }
      print "from now on"
    }' $timetable
}

report() {
  is_closed || return 0
  echo "preflight-warning: screen_dark: the screen is dark $(dark_until), by its screen_hours," \
    "except for five minutes after a screen check." \
    "The machine's time is $(date '+%a %F %H:%M %Z'): if that is wrong, set its time zone or clock" >&2
}

# Only the session has access to the sound cards.
remove() {
  account=''
  . $folder/settings
  muted=$(getent passwd "$account" | cut -d: -f6)/$muted_in_home
  rm $timetable || exit
  deadline=$(($(uptime_s) + REMOVE_S))
  while [ -s "$muted" ] && [ "$(uptime_s)" -lt $deadline ] && systemctl -q is-active preflight-kiosk; do
    sleep 1
  done
  if [ -s "$muted" ]; then
    echo "a sound output stays muted for the account $account, because it is unplugged or the kiosk is stopped:" \
      "if it is silent later, unmute it as that account, with wpctl or pactl. Its name is in $muted"
  else
    echo "the hours have ended"
  fi
}

case $1 in
  '') follow ;;
  is-closed) is_closed ;; # for outputs.sh
  wake) wake ;;
  report) report ;;
  remove) remove ;;
esac
