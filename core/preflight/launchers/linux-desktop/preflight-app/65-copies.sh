# Find copies of an app that no launcher has started, and close them or warn. This runs as root.
#
# Sets:
#   $outsiders: the processes that use the app's folder without a launcher
#   $copies: the processes of the copies among them
# Sets for itself: $child $copy $executable $file $limits $ours $pid $real $words

# --- Copies of an app that no launcher has started, as root

find_outsiders() {
  outsiders=''
  read_settings "$app/next" && [ -d "$folder" ] || return 0
  look_up_account
  [ ! "$folder" -ef "$home" ] || return 0 # all of a desktop runs there
  real=$(realpath "$folder")
  set --
  for pid in $({
    find /proc/[0-9]*/exe /proc/[0-9]*/cwd -maxdepth 0 -printf '%h/ %l/\n' | grep -F " $real/"
    grep -lF "$real/" /proc/[0-9]*/cmdline
  } | cut -d/ -f3 | sort -nu); do
    [ ! "/proc/$pid/root$app" -ef "$app" ] || set -- "$@" "/proc/$pid/limits"
  done
  [ $# != 0 ] || return 0
  # shellcheck disable=SC2013 # the names have no spaces
  for limits in $(grep -l '^Max file locks  *unlimited' "$@"); do
    limits=${limits#/proc/}
    outsiders="$outsiders ${limits%/*}"
  done
} 2>/dev/null

# Write command lines alike, however they spell their paths.
plain_words() {
  FOLDER=$folder awk '{
    while (at = index($0, ENVIRON["FOLDER"])) $0 = substr($0, 1, at - 1) "." substr($0, at + length(ENVIRON["FOLDER"]))
    $0 = " " $0
    gsub(/[ \t](\.|(\/usr)?(\/local)?\/(bin|games))\//, " ")
    $1 = $1
    print
  }'
}

# Succeed if the process runs the app's command. An editor or a terminal in the folder does not.
is_copy() {
  case $program in /*) file=$program ;; *) file=$folder/$program ;; esac
  [ ! "/proc/$1/exe" -ef "$folder/${program#"$folder"/}" ] || return 0
  # dash has its script open on descriptor 10, and bash on 255.
  is_shell "$1" && { [ "/proc/$1/fd/10" -ef "$file" ] || [ "/proc/$1/fd/255" -ef "$file" ]; } && return
  words=$(tr '\0\n' '  ' <"/proc/$1/cmdline" | plain_words)
  ours=$(printf '%s\n' "$command_line" | plain_words)
  [ "$words" = "$ours" ] || [ "$words" = "java -jar $ours" ]
}

family() {
  echo "$1"
  for child in $(pgrep -P "$1"); do family "$child"; done
}

# Succeed, and set $copies, if copies were started by hand, unless ours could not take their place.
# A copy that has started us, as through an update button, stays.
find_copies() {
  [ ! -e "$app/stopped" ] && find_outsiders && [ -n "$outsiders" ] && pgrep -u "$account" >/dev/null || return
  copies=$(for copy in $outsiders; do
    is_copy "$copy" && ! is_among $$ "$(family "$copy")" && family "$copy"
  done | sort -nu)
  [ -n "$copies" ]
} 2>/dev/null

remaining_copies() { for copy in $copies; do is_alive "$copy" && echo "$copy"; done; }

close_copies() {
  find_copies || return 0
  close_and_report remaining_copies
  warn app_other_copy "closed a copy of $name that preflight did not start: if it has an autostart, remove that"
}

# Warn of one of $outsiders that may be a copy, but is not safe to close, or has come back.
warn_of_other_copy() {
  [ -n "$outsiders" ] && read_settings "$app/next" || return 0
  executable=$(find_in_path)
  for pid in $outsiders; do
    if is_shell "$pid" || ! read_process "$pid"; then continue; fi
    case $(readlink "/proc/$pid/exe") in
      "$real"/*) ;;
      *) [ "/proc/$pid/exe" -ef "$executable" ] || has_window "$pid" || continue ;;
    esac
    warn app_other_copy "$comm also runs from $folder: if it is an old copy of $name, close it and remove its autostart"
    return
  done
}
