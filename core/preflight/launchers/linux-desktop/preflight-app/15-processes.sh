# Find an app's processes by their mark, and tell what kind each is.
#
# Sets:
#   $comm $parent $stat: of the process that read_process has last read
#   $mark: the limit of file locks that marks the app or its probe
#   $marked: whose mark that is, to save working it out again
#   $members: the processes that have the mark
#   $successors: those of them that can keep the app up
# Sets for itself: $limits $member $pid $receiver $shell $sum

# --- An app's processes

# Set $comm and $parent. Fail if the process has ended.
read_process() {
  read -r stat 2>/dev/null <"/proc/$1/stat" || return
  comm=${stat#*(} parent=${stat##*) ? }
  comm=${comm%)*} parent=${parent%% *}
  case ${stat##*) } in Z*) return 1 ;; esac
}

is_alive() { kill -0 "$1" 2>/dev/null && read_process "$1"; }
is_among() { case " $2 " in *[!0-9]"$1"[!0-9]*) ;; *) return 1 ;; esac; }
send_signal() { for receiver in $2; do kill "-$1" "$receiver" 2>/dev/null; done; }

# Set $mark to the app's mark or, with "probe", to that of its probe.
find_mark() {
  [ "$marked" != "$machine $name${1:+ $1}" ] || return 0
  marked="$machine $name${1:+ $1}"
  sum=$(cksum <<END
$marked
END
  )
  mark=$((${sum% *} % 1000000000 + 1000000000))
}

# Set $members to the processes that have $mark.
find_members() {
  members=''
  # shellcheck disable=SC2013 # the names have no spaces
  for limits in $(grep -ls "^Max file locks  *$mark " /proc/[0-9]*/limits); do
    limits=${limits#/proc/}
    if is_alive "${limits%/*}"; then members="$members ${limits%/*}"; fi
  done
}

processes() {
  find_mark
  find_members
  for member in $members; do echo "$member"; done
}

is_shell() {
  for shell in sh bash dash zsh; do
    if [ "/proc/$1/exe" -ef /bin/$shell ]; then return 0; fi
  done
  return 1
}

# Crash reporters and session buses stay behind when their program has ended. This goes by $comm.
is_reporter() {
  case $comm in
    *[Cc]rash*pad* | *[Cc]rash*[Hh]and* | *[Cc]rash*[Hh]elp* | *[Cc]rash*[Rr]eport* | dbus-*) return 0 ;;
    *) return 1 ;;
  esac
}

# Wayland lists no windows, so go by the libraries. A process that hides them may have a window.
has_window() {
  read_process "$1" && ! is_reporter || return
  case $comm in # these use the libraries, but show nothing
    unclutter* | xdotool | xset* | setxkbmap | xmodmap | xrandr | xinput | xhost) return 1 ;;
    xprop | xdpyinfo | xwininfo | wmctrl | pactl | paplay) return 1 ;;
  esac
  grep -qsE '/lib(X11|xcb|wayland-client)[.-]' "/proc/$1/maps" || { [ $? = 2 ] && is_alive "$1"; }
}

# Succeed if the process, or one of $members above it, has started before $handover_from.
is_helper() {
  member=$1
  while is_among "$member" "$members" && read_process "$member"; do
    # shellcheck disable=SC2086 # split the fields. The 20th is the start, in hundredths of a second
    set -- ${stat##*) }
    [ $((${20} / 100)) -ge "$handover_from" ] || return 0
    member=$parent
  done
  return 1
}

find_successors() {
  find_mark
  find_members
  successors=''
  for pid in $members; do
    if [ -z "$handover_from" ] || ! is_helper "$pid"; then successors="$successors $pid"; fi
  done
}

find_program() {
  find_successors
  for pid in $successors; do
    if read_process "$pid" && ! is_reporter; then return 0; fi
  done
  return 1
}

# Look twice, since one look can miss a process that is just handing over to its child.
has_programs() { find_program || find_program; }
