#!/bin/sh
# Written by preflight/linux-kiosk. Keeps resolution, sound_output and volume as the inputs say.
#
#   outputs.sh                         does so for as long as the kiosk's session lasts
#   outputs.sh status                  prints what is in use. For root
#   outputs.sh report OUTPUT SIZE      warns if the machine lacks one of these. For root
#
# It compares every few seconds, so a boot and a TV that comes back need no code of their own. Only a
# TV that WirePlumber has never seen does: see find_late_tv. A rule in WirePlumber's settings would
# lose against any choice that it has stored. Only hours.sh mutes and unmutes, or switches a monitor.
#
# The sound server stores what we set. So we note on the disk what to undo once an input is removed.

# shellcheck source=/dev/null # the files that we source exist only on the target

TICK_S=5
ANSWER_S=5 # for labwc or the sound server
START_S=20 # for a new session to find its sound outputs ("sinks")

folder=/etc/preflight/kiosk
former_sink=$HOME/.local/state/preflight/former-sink
former_volumes=$HOME/.local/state/preflight/former-volumes # a file for each sink
account='' resolution='' sound_output='' volume=''
. $folder/settings
export LC_ALL=C

ask() { timeout $ANSWER_S "$@" </dev/null 2>/dev/null; }
is_closed() { [ -e $folder/timetable ] && $folder/hours.sh is-closed; }
join_lines() { awk 'NF && !seen[$0]++ { text = text (text ? ", " : "") $0 } END { print text ? text : "none" }'; }

# --- The picture

# Print the monitor, size, rate and "current" or "other" for each mode of each real monitor that is on.
list_modes() {
  ask wlr-randr | awk -v lit=" $(ask wlopm | sed -n '/^NOOP/d; s/ on$//p' | tr '\n' ' ')" '
    /^[^ ]/ { monitor = $1 }
    $2 ~ /^px/ && index(lit, " " monitor " ") { print monitor, $1, ($4 == "Hz" ? $3 : 0), (/current/ ? "current" : "other") }'
}

# A new mode lights a dark monitor, so hold the lock under which hours.sh darkens it.
# A TV offers one size at rates from 24 to 120 Hz. Take the nearest to 60.
keep_resolution() {
  flock 8
  list_modes | awk -v size="$resolution" '
    $2 != size { next }
    $4 == "current" { is_set[$1] = 1 }
    !($1 in rate) || ($3 - 60) ^ 2 < (rate[$1] - 60) ^ 2 { rate[$1] = $3 }
    END { for (monitor in rate) if (!is_set[monitor]) print monitor, rate[monitor] }' |
    while read -r monitor rate; do ask wlr-randr --output "$monitor" --mode "$resolution@${rate}Hz"; done
} 8>"$XDG_RUNTIME_DIR/preflight-darkened.lock"

# --- The sound

# list_sinks prints for each: its number, "current" or "other", its percent, "muted" or "on", and its name.
# It leaves out auto_null, the server's placeholder while it has no sink.
if command -v pulseaudio >/dev/null; then
  list_sinks() {
    ask pactl list sinks | awk -v current="$(ask pactl get-default-sink)" '
      /^Sink #/ { number = substr($2, 2) }
      $1 == "Name:" { name = $2 }
      $1 == "Mute:" { sound = $2 == "yes" ? "muted" : "on" }
      $1 == "Volume:" && name != "auto_null" { print number, (name == current ? "current" : "other"), $5 + 0, sound, name }'
  }
  set_volume() { ask pactl set-sink-volume "$1" "$2%"; }
  set_sink() { ask pactl set-default-sink "$1"; }
  reset_sink() { set_sink "$(cat "$former_sink")"; }
else
  list_sinks() { # from lines such as " |  *   45. NAME   [vol: 0.40 MUTED]"
    ask wpctl status --name | awk '
      /:$/ { in_sinks = /Sinks:$/ }
      in_sinks && /\[vol: / {
        role = /^[^0-9]*\*/ ? "current" : "other"
        sub(/^[^0-9]*/, "")
        if ($2 != "auto_null") print $1 + 0, role, int($4 * 100 + 0.5), (/MUTED\]/ ? "muted" : "on"), $2
      }'
  }
  set_volume() { ask wpctl set-volume "$1" "$2%"; }
  set_sink() { ask wpctl set-default "$1"; }
  reset_sink() { ask wpctl clear-default 0; } # 0 stands for the sinks
fi

# Both servers name a card's sink after its bus and its profile. iec958 is S/PDIF.
list_wanted_sinks() {
  list_sinks | awk -v wanted="$sound_output" '
    { name = tolower($5); kind = "" }
    name ~ /^alsa_output\./ && name !~ /iec958/ { kind = "jack" }
    name ~ /^alsa_output\..*hdmi/ { kind = "hdmi" }
    name ~ /^alsa_output\.usb-/ { kind = "usb" }
    $5 == wanted || kind == tolower(wanted)'
}

# A Raspberry Pi's kernel refuses to open the HDMI card without a TV, and WirePlumber tries each card
# only once. So restart it if the sink is still missing one round after a monitor came on. A restart
# interrupts all sound, so a monitor without speakers gets just that one.
#
# The start of the session counts as coming on, because WirePlumber may be older than the session.
# While the sink exists, we do not ask for the monitors, and take them all to be on. Otherwise a TV
# that takes only its sink away would cause a restart, after which WirePlumber would not know its card.
lit_before='' # the names of the monitors, each between spaces, or "all"
is_restart_due=false
find_late_tv() {
  case $sound_output in [Hh][Dd][Mm][Ii]) ;; *) return ;; esac
  if [ -n "$1" ]; then lit_before=all is_restart_due=false; return; fi
  # This runs all day beside a silent monitor. "ask", or a filter, would each cost a further process.
  monitors=$(exec timeout $ANSWER_S wlopm </dev/null 2>/dev/null) || return
  lit='' has_come_on=false
  while read -r monitor power; do
    case $monitor:$power in NOOP* | *:off | :) continue ;; esac
    lit="$lit $monitor "
    case $lit_before in all | *" $monitor "*) ;; *) has_come_on=true ;; esac
  done <<END
$monitors
END
  lit_before=$lit
  if [ -z "$lit" ]; then
    is_restart_due=false
  elif $has_come_on; then
    is_restart_due=true
  elif $is_restart_due && ! is_closed; then # a capture lights the screen at night too
    is_restart_due=false
    echo "a monitor came on, but there is no HDMI sound output, so WirePlumber is restarted"
    ask systemctl --user try-restart wireplumber.service || echo "WirePlumber could not be restarted"
  fi
}

# WirePlumber passes over a socket that it knows to be empty, so try each until one is accepted.
keep_sink() {
  wanted=$(list_wanted_sinks)
  find_late_tv "$wanted"
  case $wanted in '' | *' current '*) return ;; esac
  if [ ! -e "$former_sink" ]; then
    mkdir -p "${former_sink%/*}"
    list_sinks | awk '$2 == "current" { print $5 }' >"$former_sink"
  fi
  echo "$wanted" | while read -r number _ _ sound _; do
    if [ "$sound" = on ] && is_closed; then continue; fi # it is new, and hours.sh has yet to mute it
    set_sink "$number"
    sleep 1
    if list_wanted_sinks | grep -q ' current '; then break; fi
  done
}

# WirePlumber has loaded its stored choice by the time that it has a current sink.
restore_sink() { list_sinks | grep -q ' current ' && reset_sink && rm "$former_sink"; }

# All sinks, since the sound moves to another when a TV takes its own away.
keep_volume() {
  list_sinks | while read -r number _ percent _ name; do
    [ "$percent" != "$volume" ] || continue
    [ -s "$former_volumes/$name" ] || { mkdir -p "$former_volumes" && echo "$percent" >"$former_volumes/$name"; }
    set_volume "$number" "$volume"
  done
}

# PipeWire can drop a request, so a note stays until the next look confirms it.
restore_volume() {
  list_sinks | while read -r number _ percent _ name; do
    if read -r former 2>/dev/null <"$former_volumes/$name" && [ "$percent" != "$former" ]; then
      set_volume "$number" "$former"
    else
      rm -f "$former_volumes/$name"
    fi
  done
  rmdir "$former_volumes" 2>/dev/null
}

# --- The commands

has_work() { [ -n "$resolution$sound_output$volume" ] || [ -e "$former_sink" ] || [ -e "$former_volumes" ]; }

follow() {
  has_work || return 0
  . /etc/preflight/session.sh
  claim_session outputs
  while session_lasts && has_work; do
    if [ -n "$volume" ]; then keep_volume; elif [ -e "$former_volumes" ]; then restore_volume; fi
    if [ -n "$sound_output" ]; then keep_sink; elif [ -e "$former_sink" ]; then restore_sink; fi
    if [ -n "$resolution" ]; then keep_resolution; fi
    sleep $TICK_S
  done
}

status() {
  echo "resolution: $(list_modes | awk '$4 == "current" { print $2, "on", $1 }' | join_lines | sed 's/^none$/no screen is on/')"
  echo "sound output: $(list_sinks | awk '$2 == "current" { print $5, "at", $3, ($4 == "on" ? "%" : "%, muted") }' | join_lines)"
}

lacks_sink() {
  deadline=$(($(stat -c %Y "$XDG_RUNTIME_DIR/preflight-kiosk.pid") + START_S))
  for _ in $(seq $START_S); do # the clock may have been set back
    [ -z "$(list_wanted_sinks)" ] || return 1
    [ "$(date +%s)" -lt $deadline ] || break
    sleep 1
  done
}

# A TV that sleeps may take its modes and its sink away, so a dark screen tells nothing.
report() {
  sound_output=$1 resolution=$2 missing=''
  sizes=$(list_modes | cut -d ' ' -f 2)
  if [ -z "$sizes" ] || is_closed; then return 0; fi
  if [ -n "$resolution" ] && ! echo "$sizes" | grep -qxF "$resolution"; then
    missing="the screen has no resolution $resolution (it has $(echo "$sizes" | join_lines))"
  fi
  if [ -n "$sound_output" ] && lacks_sink; then
    names=$(list_sinks | cut -d ' ' -f 5 | join_lines)
    missing="${missing:+$missing, and }the machine has no sound_output $sound_output (it has $names)"
  fi
  [ -z "$missing" ] || echo "preflight-warning: kiosk_output_missing: $missing: choose one that it has, or check the cable" >&2
}

# Run a command of this script as the kiosk's account, if that has a session. labwc.sh makes the link.
in_session() {
  runtime=/run/user/$(id -u "$account")
  [ -S "$runtime/preflight-kiosk.display" ] || return 0
  setpriv --reuid="$account" --regid="$(id -g "$account")" --init-groups --reset-env \
    env XDG_RUNTIME_DIR="$runtime" WAYLAND_DISPLAY=preflight-kiosk.display $folder/outputs.sh "$@"
}

case $1 in
  '') follow ;;
  status) in_session own-status ;;
  report) in_session own-report "$2" "$3" ;;
  own-status) status ;;
  own-report) report "$2" "$3" ;;
esac
