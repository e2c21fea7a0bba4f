# Warn if PROGRAM, in FOLDER, is a script that hides a crash of the app NAME from the launcher: by a
# loop, a pipe or a server in the background. DUE is true if this run changes the app.
# shellcheck shell=sh
# shellcheck disable=SC3013 # every sh on Linux has "test -ef"
# shellcheck disable=SC1007 # "name=" sets an empty value

case $PROGRAM in /*) script=$PROGRAM ;; *) script=$FOLDER/$PROGRAM ;; esac
[ -f "$script" ] && head -c 256 "$script" | head -n 1 | grep -aqE '^#!.*\b(ba|da|z)?sh\b' || exit 0
lines() { sed -E 's/(^|\s)#.*//; /^\s*$/d' "$script"; }

endless='\bwhile +(true|:|\[ 1 \]|sleep [0-9.]+) *(;|$)|\b(until|while +!) +\./'
if [ "$DUE" = true ] && lines | grep -qE "$endless" && lines | tail -n 1 | grep -qE '\bdone\b[^&]*$'; then
  echo "preflight-warning: app_restarts_itself: $PROGRAM has an endless loop, so crashes of its program can go" \
    "unnoticed: drop the loop and end with 'exec PROGRAM', as the launcher restarts it; a playlist may ignore this" >&2
fi

pipeline='[^|]\|&? *(tee|ts|logger)\b'
if [ "$DUE" = true ] && lines | tail -n 1 | grep -qE "$pipeline" && ! lines | grep -q pipefail; then
  echo "preflight-warning: app_exit_code_lost: $PROGRAM ends with a pipe, so a crash of its program looks like a" \
    "normal end: drop the pipe and end with 'exec PROGRAM', as the launcher keeps a log" >&2
fi

# A shell gives a background job /dev/null to read. The command has it open for writing too.
is_background_job() {
  [ "/proc/$1/fd/0" -ef /dev/null ] && grep -qs '^flags:.*0$' "/proc/$1/fdinfo/0" &&
    ! grep -qsE '/lib(X11|xcb|wayland-client)[.-]' "/proc/$1/maps"
}
# Set $port if a background job listens. If the app has nothing else, the server's end is noticed.
find_server() {
  sockets= has_other=false
  for pid in $(/usr/local/bin/preflight-app processes "$NAME" 2>/dev/null); do
    if is_background_job "$pid"; then sockets="$sockets $(readlink "/proc/$pid"/fd/*)"; else has_other=true; fi
  done
  port=$(cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | SOCKETS=$sockets awk '
    $4 == "0A" && index(ENVIRON["SOCKETS"], "socket:[" $10 "]") { sub(/.*:/, "", $2); print $2; exit }')
  [ -n "$port" ] && $has_other
}
# A server that has just been started needs a moment. Loops and X tools are not worth waiting for.
jobs=$(lines | sed -E 's/&&|[<>]&|&>//g' | grep -oE '[^&]*&' | grep -vE '\b(done|unclutter|xset|xdotool)\b')
looks=1
if [ "$DUE" = true ] && [ -n "$jobs" ] && /usr/local/bin/preflight-app is-started "$NAME" | grep -q 'is started$'; then
  looks=6
fi 2>/dev/null
until find_server; do
  looks=$((looks - 1))
  [ $looks != 0 ] || exit 0
  sleep 0.5
done
echo "preflight-warning: app_background_server: $PROGRAM leaves a server in the background, whose crash would go" \
  "unnoticed: set 'probe: $((0x$port))', or make the server an app of its own" >&2
