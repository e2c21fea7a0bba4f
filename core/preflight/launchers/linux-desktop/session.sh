# Written by preflight/linux-desktop. preflight-app and screen.sh source this file for its functions.
# Run as a script, it starts the screen and the apps; without a display, it starts cage first.

# Identify the session by its display's socket. Our parent is no guide: some launchers exit at once.
has_display() {
  number=${DISPLAY##*:}
  case $WAYLAND_DISPLAY in
    '') socket=/tmp/.X11-unix/X${number%%.*} ;;
    /*) socket=$WAYLAND_DISPLAY ;;
    *) socket=$XDG_RUNTIME_DIR/$WAYLAND_DISPLAY ;;
  esac
  [ -S "$socket" ]
}

session_id() {
  if has_display; then stat -c '%i %y' "$socket" | tr -cd 0-9; else echo "$PPID"; fi
}

# The id holds a local time, so a new time zone changes it. A launcher that began before 0.12.0 has no other.
utc_session_id() (export TZ=UTC0 && session_id)
has_same_id() { [ "$(utc_session_id)" = "${PREFLIGHT_UTC_SESSION-}" ] || [ "$(session_id)" = "$PREFLIGHT_SESSION" ]; }

# This is asked all day, so the id is worked out again only if the socket differs from the last time.
session_lasts() {
  socket_now=''
  has_display && socket_now=$(stat -c '%i %y' "$socket") && [ "$socket_now" = "${socket_before-}" ] && return
  has_same_id && socket_before=$socket_now
}

# Exit if the named script already runs in this session. The lock is on descriptor 9.
claim_session() {
  PREFLIGHT_SESSION=$(session_id) PREFLIGHT_UTC_SESSION=$(utc_session_id)
  export PREFLIGHT_SESSION PREFLIGHT_UTC_SESSION
  [ -w "$XDG_RUNTIME_DIR" ] || return 0
  exec 9>"$XDG_RUNTIME_DIR/preflight-$1-$PREFLIGHT_SESSION.lock"
  flock -n 9 || [ $? != 1 ] || exit 0
}

# A rotation or a closed overview during GNOME's start can keep it from finishing, which blocks all
# input. Only the journal tells when it is over; without access to that, allow it a minute.
wait_for_gnome() {
  for _ in $(seq 60); do
    journalctl -qb MESSAGE_ID=f3ea493c22934e26811cd62abe8e203a _PID="$(pgrep -nx -U "$(id -u)" gnome-shell)" \
      2>/dev/null | grep -q . && return
    sleep 1
  done
}

[ "${0##*/}" = session.sh ] || return 0
screen=/etc/preflight/screen.sh browser=/etc/preflight/browser.sh
if [ -z "$WAYLAND_DISPLAY$DISPLAY" ]; then
  cage_options=
  [ ! -e $screen ] || eval "$(sh $screen settings)"
  exec cage -s $cage_options -- /bin/sh "$0"
fi
[ ! -e $screen ] || /bin/sh $screen &
[ ! -e $browser ] || /bin/sh $browser &
for app in /etc/preflight/apps/*; do
  [ ! -d "$app" ] || [ "${app##*/}" = browser ] || /usr/local/bin/preflight-app run "${app##*/}" &
done
wait
