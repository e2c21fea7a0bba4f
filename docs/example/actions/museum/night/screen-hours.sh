#!/bin/sh
# Switches the monitor on or off, according to the time of day, and fails if it cannot.
# "screen-hours wake", as root, switches it on for five minutes: the time limit of a health check.
on={{ screen_on | replace(':', '') }}
off={{ screen_off | replace(':', '') }}
now=$(date +%H%M)
woken=/run/screen-hours.woken

if [ "$1" = wake ]; then
  touch "$woken"
  exec systemctl restart screen-hours.service
fi

is_open() {
  if [ "$on" -lt "$off" ]; then
    [ "$now" -ge "$on" ] && [ "$now" -lt "$off" ]
  else
    [ "$now" -ge "$on" ] || [ "$now" -lt "$off" ]
  fi
}

is_woken() {
  [ -e "$woken" ] || return 1
  age=$(($(date +%s) - $(stat -c %Y "$woken")))
  [ "$age" -ge 0 ] && [ "$age" -lt 300 ]
}

# These functions take "on" or "off". Each reads the result back, because its tool can exit with 0
# without having switched anything.
switch_gnome() {
  if [ "$1" = on ]; then mode=0; else mode=3; fi
  set -- org.gnome.Mutter.DisplayConfig /org/gnome/Mutter/DisplayConfig org.gnome.Mutter.DisplayConfig PowerSaveMode
  busctl --user set-property "$@" i $mode && [ "$(busctl --user get-property "$@")" = "i $mode" ]
}

switch_labwc() {
  wlopm "--$1" '*' && [ "$(wlopm | sed 's/.* //' | sort -u)" = "$1" ]
}

switch_x11() {
  if [ "$1" = on ]; then
    xset -dpms && ! xset q | grep -q 'Monitor is Off' # wakes the monitor, and keeps it awake
  else
    xset dpms force off && xset q | grep -q 'Monitor is Off'
  fi
}

export XDG_RUNTIME_DIR="/run/user/$(id -u)"
desktop=x11
for socket in "$XDG_RUNTIME_DIR"/wayland-?; do
  [ -S "$socket" ] && desktop=labwc && export WAYLAND_DISPLAY="$socket" && break
done
pgrep -x -U "$(id -u)" gnome-shell >/dev/null && desktop=gnome

if is_open || is_woken; then wanted=on; else wanted=off; fi
switch_$desktop $wanted && exit
echo "cannot switch the screen $wanted: is $(id -un) signed in, with a monitor that can sleep?" >&2
exit 1
