#!/bin/sh
# Written by preflight/linux-kiosk. The service runs it as the kiosk's account. It becomes labwc,
# which runs it again with "inside" to start the keyboard, the screen's settings and the apps.

# shellcheck source=/dev/null # the files that we source exist only on the target
ANSWER_S=15 # between two questions to labwc, and for its answer
folder=/etc/preflight/kiosk keyboard=false
. $folder/settings

start_labwc() {
  [ ! -r /etc/default/keyboard ] || . /etc/default/keyboard
  export XKB_DEFAULT_LAYOUT="${XKBLAYOUT:-us}" XKB_DEFAULT_VARIANT="$XKBVARIANT"
  export XKB_DEFAULT_OPTIONS=srvrkeys:none # no Ctrl+Alt+F2
  export LABWC_FALLBACK_OUTPUT=NOOP-fallback # without any monitor, Chromium opens no window, and spins
  eval "$(sh /etc/preflight/screen.sh settings)"
  exec labwc -C $folder -s "$0 inside"
}

# Its menu offers the settings of a desktop. Without a bus, it cannot start them, and only complains.
keep_keyboard() {
  . /etc/preflight/session.sh
  claim_session keyboard
  config=$XDG_RUNTIME_DIR/preflight-keyboard
  mkdir -p "$config/glib-2.0/settings"
  cat >"$config/glib-2.0/settings/keyfile" <<END
[org/gnome/desktop/a11y/applications]
screen-keyboard-enabled=true
[org/gnome/desktop/input-sources]
sources=[('xkb', '${XKB_DEFAULT_LAYOUT%%,*}')]
END
  while session_lasts; do
    DBUS_SESSION_BUS_ADDRESS=disabled: GSETTINGS_BACKEND=keyfile XDG_CONFIG_HOME="$config" squeekboard
    sleep 2
  done
}

is_labwc_silent() { timeout $ANSWER_S wlr-randr >/dev/null 2>&1; [ $? = 124 ]; }
is_paused() { [ -e "/tmp/preflight-paused-$(cat /etc/machine-id)-$(cat /proc/sys/kernel/random/boot_id)" ]; }

# Kill a frozen labwc, so that systemd starts the session again. A suspend could use up one question.
watch_labwc() {
  while sleep $ANSWER_S && kill -0 "$LABWC_PID" 2>/dev/null; do
    if is_labwc_silent && is_labwc_silent && ! is_paused; then
      echo "labwc does not answer, so the session is restarted"
      kill -KILL "$LABWC_PID"
    fi
  done
}

[ "$1" = inside ] || start_labwc
watch_labwc &
if [ -x $folder/hours.sh ]; then $folder/hours.sh & fi
ln -sf "$WAYLAND_DISPLAY" "$XDG_RUNTIME_DIR/preflight-kiosk.display"
$folder/outputs.sh &
if $keyboard; then keep_keyboard & fi
echo "$LABWC_PID" >"$XDG_RUNTIME_DIR/preflight-kiosk.pid" # tells control.sh that labwc works
exec sh /etc/preflight/session.sh
