# Write the screen to stdout, as PNG or as gzipped XWD. PREFLIGHT_DISPLAY may name the display.
# PREFLIGHT_GNOME_JS holds the text of gnome.js.
# Unless PREFLIGHT_JPEG_ABOVE is 0, a frame of more bytes gives way to a smaller JPEG.
# Unless PREFLIGHT_ANSWER_S is 0, give up if the display does not answer in so many seconds.
# If PREFLIGHT_WAKE is 1, wake a kiosk's screen that is dark because of its screen_hours.
# If PREFLIGHT_SMALL is 1, grim scales the frame down, and "small:" precedes it.
# PREFLIGHT_LOGIN may name the ID of an account whose sessions are tried first.
#
# Exit codes, of which 5, 6 and 7 count as downtime:
#   3  root may find a session that this account cannot read
#   4  any other failure, such as a missing tool
#   5  the display did not answer in time
#   6  the display is switched off, unplugged, locked or frozen
#   7  like 3, but no display server is listening for any account
#   8  the time ran out, and a tool may be at fault
#   9  a kiosk is dark because of its screen_hours, and was not woken

has() { command -v "$1" >/dev/null 2>&1; }
fail() { printf '%s\n' "$2" >&2; exit "$1"; }

# These functions print "display|uid:gid|path" for each session. The path is the runtime directory
# for Wayland, and the authority file for X11.
x_servers() {
  for file in $(grep -lsxE 'X|Xorg|Xvfb' /proc/[0-9]*/comm); do
    tr '\0\n' '\n ' <"${file%/*}/cmdline" | awk -v owner="$(stat -c %u:%g "$file")" '
      /^:[0-9]+$/ { display = $0 }
      previous == "-auth" { path = $0 }
      { previous = $0 }
      END { if (display) print display "|" owner "|" path }'
  done
}

wayland_sockets() {
  for file in /run/user/*/wayland-*; do
    [ ! -S "$file" ] || printf '%s|%s|%s\n' "${file##*/}" "$(stat -c %u:%g "$file")" "${file%/*}"
  done
}

# Print "FILE:NAME=value" for the variables in these environ files. A newline in a value becomes a
# space, so that no process can forge a line about another.
variables_in() {
  if grep -qz . /proc/self/comm; then
    grep -azHE '^((WAYLAND_)?DISPLAY|XAUTHORITY|XDG_RUNTIME_DIR|HOME)=' "$@" | tr '\0\n' '\n '
  else # BusyBox may lack -z
    for file; do { tr '\0\n' '\n ' <"$file"; echo; } | sed "s|^|$file:|"; done
  fi
}

# A desktop has dozens of processes, so all are read together.
# Displays with a host name, as from SSH forwarding, show another machine and are skipped.
clients() {
  files=$(grep -ls DISPLAY= /proc/[0-9]*/environ)
  [ -n "$files" ] || return
  for file in $files; do set -- "$@" "${file%/*}"; done
  # shellcheck disable=SC2086 # the names have no spaces
  { stat -c '%n:%u:%g' "$@"; variables_in $files; } | awk -F '[:=]' '
    $1 !~ /environ$/ { owner[$1 "/environ"] = $2 ":" $3; next }
    { env[$1, $2] = substr($0, length($1 $2) + 3) }
    END {
      for (file in owner) {
        x11 = env[file, "DISPLAY"]; wayland = env[file, "WAYLAND_DISPLAY"]
        sub(/\.0$/, "", x11)
        authority = env[file, "XAUTHORITY"]
        if (!authority) authority = env[file, "HOME"] "/.Xauthority"
        if (wayland ~ /^[A-Za-z][A-Za-z0-9_.-]*$/)
          print wayland "|" owner[file] "|" env[file, "XDG_RUNTIME_DIR"]
        else if (x11 ~ /^:[0-9]+$/)
          print x11 "|" owner[file] "|" authority
      }
    }'
}

# A kiosk has the screen to itself, and its socket is in the usual place.
is_kiosk() {
  [ -z "$PREFLIGHT_DISPLAY" ] && [ -e /etc/systemd/system/multi-user.target.wants/preflight-kiosk.service ] || return
  set -- /run/user/*/preflight-kiosk.pid
  [ -e "$1" ]
}

# Put the login's own sessions first, and within each group Wayland before X11.
best_first() {
  sort -u | awk -F '|' -v login="$PREFLIGHT_LOGIN:" '
    { rank = (index($2, login) == 1 ? 0 : 2) + ($1 ~ /^:/); lines[rank] = lines[rank] $0 "\n" }
    END { printf "%s", lines[0] lines[1] lines[2] lines[3] }'
}

# The session's owner chose these values, so root uses them with that owner's rights.
in_session() {
  if [ -n "$can_switch_user" ]; then
    set -- setpriv --reuid "${owner%:*}" --regid "${owner#*:}" --clear-groups "$@"
  fi
  case $display in
    :*) DISPLAY=$display XAUTHORITY=$path "$@" ;;
    *) WAYLAND_DISPLAY=$display XDG_RUNTIME_DIR=$path "$@" ;;
  esac </dev/null
}

# Like in_session, but return 124 if the time runs out. The output must not go to the controller,
# because a slow line would hold the program up.
in_time() {
  if [ "$PREFLIGHT_ANSWER_S" -gt 0 ] && has timeout; then
    set -- timeout "$PREFLIGHT_ANSWER_S" "$@"
  fi
  in_session "$@"
  code=$?
  [ "$code" != 143 ] || code=124 # BusyBox reports the signal
  return "$code"
}

# Capture once without compressing or sending, so that only the display is timed. Sets $error.
trial() {
  error=$(in_time "$@" 2>&1 >/dev/null) && return
  [ $? != 124 ] || fail 5 "it may be frozen, or another console is in front"
  return 1
}

# Print the /proc folder of the process named $1 that belongs to the session's owner.
owners_process() {
  for file in $(grep -lsx "$1" /proc/[0-9]*/comm); do
    [ "$(stat -c %u "${file%/*}" 2>/dev/null)" = "${owner%:*}" ] && echo "${file%/*}" && return
  done
  return 1
}

# A compositor that has crashed leaves its socket behind.
is_listening() { grep -qsF "${path%/}/$display" /proc/net/unix; }

# Every account can list all sockets, so this tells a dead display from a missing right.
is_absent() {
  case $PREFLIGHT_DISPLAY in
    '') socket='\.X11-unix/X[0-9]+|wayland-[0-9]+' ;;
    :*) number=${PREFLIGHT_DISPLAY#:}; socket="\.X11-unix/X${number%.*}" ;;
    *) socket=${PREFLIGHT_DISPLAY##*/} ;;
  esac
  [ -z "$servers" ] || ! printf '%s\n' "$servers" | grep -q "^${main_x:-none}|" || return
  grep -qsE "/($socket)\$" /proc/net/unix
  [ $? = 1 ]
}

display_is_down() { cause=$1 cause_code=6; }

# Whether the command line $1 writes more than $2 bytes. It is cut off there, to save time.
writes_more_than() { [ "$(in_session sh -c "$1" | head -c "$(($2 + 1))" | wc -c)" -gt "$2" ]; }

# Send a JPEG and exit, if that pays. $1 and $2 are command lines that capture without and with loss.
# After any failure this returns, and the lossless capture either works or explains the cause.
try_jpeg() {
  [ "$PREFLIGHT_JPEG_ABOVE" -gt 0 ] && writes_more_than "$1" "$PREFLIGHT_JPEG_ABOVE" || return
  # No picture may be stored on the target, so it waits in a variable. A "!" marks a failure.
  jpeg=$({ { in_session sh -c "$2" || echo ! >&8; } | base64 -w 0; } 8>&1)
  case $jpeg in '' | *!*) return ;; esac
  bytes=$((${#jpeg} * 3 / 4))
  [ "$bytes" -le "$PREFLIGHT_JPEG_ABOVE" ] || writes_more_than "$1" "$bytes" || return
  printf %s "$jpeg" | base64 -d
  exit
} 2>/dev/null

# Send the small frame that the command line $1 captures, and exit. Return after any failure.
try_small() {
  [ "$PREFLIGHT_SMALL" = 1 ] || return
  small=$({ { in_session sh -c "$1" || echo ! >&8; } | base64 -w 0; } 8>&1)
  case $small in '' | *!*) return ;; esac
  printf small:
  printf %s "$small" | base64 -d
  exit
} 2>/dev/null

# Time a capture that is too costly for a trial. After a failure, its exit code stands between "!".
send_when_complete() {
  picture=$({ { in_time "$@" || echo "!$?!" >&8; } | base64 -w 0; } 8>&1)
  case $picture in
    *!124!*) return 124 ;;
    *!6!*) return 6 ;;
    *!*) return 1 ;;
  esac
  printf %s "$picture" | base64 -d
}

# Given an unknown command, the hours.sh of any release only defines its functions.
is_closed() { sh -c '. "$0" && is_closed' /etc/preflight/kiosk/hours.sh none 2>/dev/null; }

fail_if_dark() {
  [ "$PREFLIGHT_WAKE" != 1 ] && [ -e "$path/preflight-darkened" ] || return
  fail 9 "the screen is dark outside its screen_hours (the machine's time: $(unset TZ; date '+%a %F %H:%M %Z'))"
}

wake_kiosk() {
  # Within its hours, the screen is either just coming on, or has failed to. Trying tells which.
  if [ -e "$path/preflight-darkened" ] && ! is_closed; then PREFLIGHT_WAKE=1; fi
  [ "$PREFLIGHT_WAKE" = 1 ] && [ -e /etc/preflight/kiosk/timetable ] && [ -e "$path/preflight-kiosk.pid" ] || return
  trial /etc/preflight/kiosk/hours.sh wake
}

# Without a monitor, the kiosk's labwc draws on a virtual output, which nobody sees.
has_only_fallback() { case $(in_time wlopm 2>/dev/null) in 'NOOP-fallback on' | 'NOOP-fallback off') ;; *) false ;; esac; }

# The next two functions exit after a capture. Otherwise they set $cause, if the session still runs.
capture_gnome() {
  has gjs || fail 4 "gjs is missing: install it to capture GNOME"
  bus=$({ tr '\0' '\n' <"$1/environ"; } 2>/dev/null | sed -n 's/^DBUS_SESSION_BUS_ADDRESS=//p')
  home=$(getent passwd "${owner%:*}" | cut -d: -f6) # has GStreamer's cached list of plugins
  { error=$(send_when_complete env HOME="$home" DBUS_SESSION_BUS_ADDRESS="${bus:-unix:path=$path/bus}" \
    gjs -c "$PREFLIGHT_GNOME_JS" 2>&1 >&9); } 9>&1 && exit
  case $? in
    124) fail 8 "GNOME or PipeWire may be frozen: is wireplumber running?" ;;
    6) cause_code=6 ;;
  esac
  cause=$(printf '%s\n' "$error" | sed -n 's/^cause: //p') # without the libraries' warnings
  cause=${cause:-"cannot capture GNOME: $error"}
}

capture_wlroots() {
  wake_kiosk
  trial grim -t ppm - # other failures are explained below
  if has_only_fallback; then
    fail_if_dark # a TV in standby can look unplugged
    display_is_down "the screen is switched off or unplugged"
    return
  fi
  if has cjpeg; then
    try_small 'grim -s 0.25 -t ppm - | cjpeg -baseline -optimize -quality 70'
    try_jpeg 'grim -' 'grim -t ppm - | cjpeg -baseline -optimize -quality 90'
  elif grim -t jpeg -h >/dev/null 2>&1; then # fails if grim was built without JPEG, as on Debian
    try_small 'grim -s 0.25 -t jpeg -q 70 -'
    try_jpeg 'grim -' 'grim -t jpeg -q 90 -'
  else
    try_small 'grim -s 0.25 -'
  fi
  { error=$(in_session grim - 2>&1 >&9); } 9>&1 && exit
  is_listening || return
  fail_if_dark
  if owners_process kwin_wayland >/dev/null; then
    cause="KDE on Wayland cannot be captured: use its X11 session, GNOME or labwc"
    return
  fi
  has grim || fail 4 "grim is missing: install it to capture labwc, sway or cage"
  case $error in
    *'no wl_output'*) display_is_down "the screen is switched off or unplugged" ;;
    *'failed to copy output'*)
      if in_session wlopm 2>/dev/null | grep -q ' off$'; then display_is_down "the screen is switched off"
      else display_is_down "the screen gives no picture, so it may be switched off: $error"
      fi
      ;;
    *"compositor doesn't support"*)
      cause="this Wayland desktop cannot be captured: use GNOME, labwc, sway, cage or X11" ;;
    *) cause="cannot read the Wayland display $display: $error" ;;
  esac
}

others_are_signed_in() {
  for folder in /run/user/*; do
    [ -d "$folder" ] && [ ! -x "$folder" ] && return
  done
  return 1
}

LC_ALL=C; export LC_ALL
can_switch_user=
if [ "$(id -u)" = 0 ] && setpriv --version >/dev/null 2>&1; then can_switch_user=1; fi
servers=$(x_servers 2>/dev/null)
[ -z "$servers" ] || servers=$(printf '%s\n' "$servers" | sort -t: -k2n)
sessions=$({ printf '%s\n' "$servers"; wayland_sockets; is_kiosk || clients; } 2>/dev/null | best_first)
# Never fall back to a second X server, which would show something other than the kiosk.
main_x=${PREFLIGHT_DISPLAY:-${servers%%|*}}
problem="no X11 or Wayland session found${PREFLIGHT_DISPLAY:+ on $PREFLIGHT_DISPLAY}: is a desktop running?"
! others_are_signed_in || problem="${problem%: *} that this account can read"
wayland_problem=

while IFS='|' read -r display owner path; do
  case $display in
    '') ;;
    :*)
      [ "$display" = "${main_x:-$display}" ] || continue
      has xwd || fail 4 "xwd is missing: install x11-apps (Debian, Ubuntu) or xwd (Fedora)"
      if ! trial xwd -root -silent; then # the pipes below hide the exit status of xwd
        problem="cannot read the X11 display $display: $error"
        continue
      fi
      if has xwdtopnm && has pnmtojpeg; then
        # The header has stray bytes. If they counted, a frozen frame could switch formats and "move".
        try_jpeg 'xwd -root -silent | tail -c +4096 | gzip' \
          'xwd -root -silent | xwdtopnm | pnmtojpeg -optimize -quality=90'
      fi
      in_session xwd -root -silent | gzip
      exit
      ;;
    *)
      [ "$display" = "${PREFLIGHT_DISPLAY:-$display}" ] && [ -S "$path/$display" ] || continue
      cause='' cause_code=4
      if shell=$(owners_process gnome-shell) && is_listening; then capture_gnome "$shell"
      else capture_wlroots
      fi
      [ -n "$wayland_problem" ] || wayland_problem=$cause wayland_code=$cause_code
      [ -z "$cause" ] || main_x=${main_x:-none}  # Xwayland has no picture of the whole screen
      ;;
  esac
done <<EOF
$sessions
EOF
if [ -z "$wayland_problem" ]; then
  ! is_absent || fail 7 "$problem"
elif [ "$(id -u)" = 0 ] || { [ -z "$servers" ] && ! others_are_signed_in; }; then
  fail "$wayland_code" "$wayland_problem"
fi
fail 3 "${wayland_problem:-$problem}"
