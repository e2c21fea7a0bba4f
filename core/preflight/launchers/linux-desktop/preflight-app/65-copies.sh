# Find copies of an app that no launcher has started, and close them or warn. This runs as root.
#
# Sets for itself: $child $copies $copy $executable $file $ours $pid $real $words

# --- Copies of an app that no launcher has started, as root

# Print the ID of each process that uses the folder without a launcher.
list_outsiders() {
  read_settings "$app/next" && [ -d "$folder" ] || return 0
  [ ! "$folder" -ef "$(getent passwd "$account" | cut -d: -f6)" ] || return 0 # all of a desktop runs there
  real=$(realpath "$folder")
  {
    find /proc/[0-9]*/exe /proc/[0-9]*/cwd -maxdepth 0 -printf '%h/ %l/\n' | grep -F " $real/"
    grep -lF "$real/" /proc/[0-9]*/cmdline
  } | cut -d/ -f3 | sort -nu | while read -r pid; do
    grep -q '^Max file locks  *unlimited' "/proc/$pid/limits" && [ "/proc/$pid/root$app" -ef "$app" ] && echo "$pid"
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

# Print the processes of the copies that were started by hand, unless ours could not take their place.
# A copy that has started us, as through an update button, stays.
list_copies() (
  [ ! -e "$app/stopped" ] && read_settings "$app/next" && pgrep -u "$account" >/dev/null || exit 0
  for copy in $(list_outsiders); do
    is_copy "$copy" && ! is_among $$ "$(family "$copy")" && family "$copy"
  done | sort -nu
) 2>/dev/null

remaining_copies() { for copy in $copies; do is_alive "$copy" && echo "$copy"; done; }

close_copies() {
  copies=$(list_copies)
  [ -n "$copies" ] || return 0
  close_and_report remaining_copies
  warn app_other_copy "closed a copy of $name that preflight did not start: if it has an autostart, remove that"
}

# Warn of a program that may be a copy, but is not safe to close, or has come back.
warn_of_other_copy() {
  read_settings "$app/next" || return 0
  real=$(realpath -m "$folder") executable=$(find_in_path)
  for pid in $(list_outsiders); do
    if is_shell "$pid" || ! read_process "$pid"; then continue; fi
    case $(readlink "/proc/$pid/exe") in
      "$real"/*) ;;
      *) [ "/proc/$pid/exe" -ef "$executable" ] || has_window "$pid" || continue ;;
    esac
    warn app_other_copy "$comm also runs from $folder: if it is an old copy of $name, close it and remove its autostart"
    return
  done
}
