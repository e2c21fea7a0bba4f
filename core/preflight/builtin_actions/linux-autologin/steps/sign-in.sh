# Sign LOGIN_USER in to LOGIN_SESSION, through the display manager or else on the first console.
# $1 is "look" to check, or "set" to apply.
# shellcheck shell=sh
# shellcheck disable=SC2012 # ls lists names that the system chose
# shellcheck disable=SC2086,SC2116 # lists are split into words on purpose

fail() { echo "$1" >&2; exit 2; }
case $LOGIN_USER$LOGIN_SESSION in *[!A-Za-z0-9._@+-]*) fail "an account has letters, digits and . _ @ + - alone, and so has a desktop" ;; esac

# Each of them reads its main file last. Without any of them it is the first console.
manager=$(readlink /etc/systemd/system/display-manager.service)
session=
case ${manager##*/} in
  lightdm.service)
    file=/etc/lightdm/lightdm.conf section='[Seat:*]'
    lines="autologin-user=$LOGIN_USER
autologin-user-timeout=0"
    [ -z "$LOGIN_SESSION" ] || session="autologin-session=$LOGIN_SESSION" ;;
  sddm.service)
    file=/etc/sddm.conf section='[Autologin]'
    lines="User=$LOGIN_USER"
    # SDDM has no default session: without this or an earlier login, it signs nobody in.
    if [ -z "$LOGIN_SESSION" ] && ! grep -qs '^ *Session *= *[^ ]' $file /etc/sddm.conf.d/* /var/lib/sddm/state.conf; then
      names=$(ls /usr/share/xsessions /usr/share/wayland-sessions 2>/dev/null | sed -n 's/\.desktop$//p' | sort -u)
      LOGIN_SESSION=$(echo "$names" | grep -x plasma || echo "$names")
      [ "$(echo "$LOGIN_SESSION" | wc -l)" = 1 ] || fail "SDDM needs a session: set it to one of $(echo $names)"
    fi
    [ -z "$LOGIN_SESSION" ] || session="Session=$LOGIN_SESSION" ;;
  gdm.service | gdm3.service)
    file=/etc/gdm3/custom.conf
    for one in /etc/gdm3/daemon.conf /etc/gdm/custom.conf; do [ ! -e "$one" ] || file=$one; done
    section='[daemon]'
    lines="AutomaticLoginEnable=true
AutomaticLogin=$LOGIN_USER" ;;
  '')
    file=/etc/systemd/system/getty@tty1.service.d/autologin.conf section='[Service]'
    lines="ExecStart=
ExecStart=-/sbin/agetty --autologin $LOGIN_USER --noclear %I \$TERM" ;;
  *) fail "${manager##*/} is no display manager that this knows" ;;
esac

# The file with those lines at the top of their section, and all else as it is.
want() {
  [ ! -e "$file" ] || cat "$file"
}
wanted=$(want | section=$section lines="$lines${session:+
}$session" awk '
  BEGIN {
    count = split(ENVIRON["lines"], line, "\n")
    for (i = 1; i <= count; i++) { split(line[i], half, "="); own[half[1]] = 1 }
  }
  function add() { for (i = 1; i <= count && !added; i++) print line[i]; added = 1 }
  { text = $0; gsub(/^[ \t]+|[ \t\r]+$/, "", text) }
  text ~ /^\[/ { inside = text == ENVIRON["section"]; print; if (inside) add(); next }
  { key = text; sub(/[ \t]*=.*/, "", key) }
  !(inside && key in own) { print }
  END { if (!added) { print ENVIRON["section"]; add() } }
')
if [ "$1" != set ]; then
  [ "$wanted" != "$(want)" ] || { echo "$file enables autologin"; exit 0; }
  echo "$file: $LOGIN_USER is to be signed in"
  exit 1
fi
id -- "$LOGIN_USER" >/dev/null || exit 2
mkdir -p "${file%/*}" || exit 2
[ ! -e "$file" ] || cp -p "$file" "$file.new" || exit 2
printf '%s\n' "$wanted" >"$file.new" && mv "$file.new" "$file" || exit 2
[ -n "$manager" ] || systemctl daemon-reload
echo "$file enables autologin"
