# Find the kind of desktop that ACCOUNT gets, or check the one in DESKTOP against SCREEN, ROTATE and
# HIDE_POINTER. Prints the kind, "none", or "refused" and the reason on a second line.
# shellcheck shell=sh
# shellcheck disable=SC1007 # "name=" sets an empty value

[ ! -e /etc/preflight/kiosk/settings ] || { echo labwc-kiosk; exit 0; } # it runs session.sh itself

refuse() { printf 'refused\n%s\n' "$1"; exit 0; }
setting() { key=$1; shift; cat "$@" 2>/dev/null | sed -n "s/^ *$key *= *\([^[:space:]]*\).*/\1/p" | tail -n 1; }

x11=/usr/share/xsessions wayland=/usr/share/wayland-sessions
folders="$wayland $x11" session= default=
case $(readlink /etc/systemd/system/display-manager.service) in
  *lightdm*)
    set -- /usr/share/lightdm/lightdm.conf.d/*.conf /etc/lightdm/lightdm.conf.d/*.conf /etc/lightdm/lightdm.conf
    account=$(setting autologin-user "$@") session=$(setting autologin-session "$@")
    default=$(setting user-session "$@") folders="$x11 $wayland" ;;
  *sddm*)
    set -- /etc/sddm.conf.d/* /etc/sddm.conf
    account=$(setting User "$@") session=$(setting Session "$@") default=plasma ;;
  *gdm*) account=$(setting AutomaticLogin /etc/gdm*/*.conf) default="ubuntu gnome" ;;
  *) account=$(sed -n 's/.*--autologin \([^ ]*\).*/\1/p' /etc/systemd/system/getty@tty1.service.d/*.conf 2>/dev/null) ;;
esac
account=${ACCOUNT:-$account}
home=$(getent passwd -- "$account" | cut -d: -f6)
last=$(setting 'X\{0,1\}Session' "/var/lib/AccountsService/users/$account" "$home/.dmrc")

find_session() {
  for name in "${session%.desktop}" "$last" $default '*'; do
    for folder in $folders; do
      for file in "$folder"/$name.desktop; do
        # Debian's default entry for LightDM runs the preferred session manager, if any.
        [ -f "$file" ] && ! grep -qx Exec=default "$file" && return
      done
    done
  done
  file=
}
find_session
command=$(sed -n 's/^Exec=//p' "${file:-/dev/null}" | head -n 1)
advice="choose another with session of linux-autologin, or set desktop if the detection is wrong"
kind=$DESKTOP
[ -n "$kind" ] || case $file:$command in
  :) kind=none; ! command -v cage >/dev/null || kind=cage ;;
  *:*gnome-session*) kind=gnome ;;
  *:*startplasma*) kind=plasma ;;
  $x11/*:*dwm* | $x11/*:*fluxbox* | $x11/*:*awesome* | $x11/*:*icewm* | $x11/*:*jwm* | $x11/*:*bspwm*)
    refuse "the desktop ${file##*/} does not run /etc/xdg/autostart: $advice" ;;
  $x11/*) kind=x11 ;;
  *:*labwc*) kind=labwc ;;
  *:*sway*) kind=sway ;;
  *:*cage*) kind=cage ;;
  *) refuse "the Wayland desktop ${file##*/} is not supported: $advice" ;;
esac

# These read the account's own file instead of the system's.
expect_in() {
  [ -n "$DESKTOP" ] || [ ! -e "$1" ] || grep -qE "^[^#]*($2|/etc/preflight/session.sh)" "$1" ||
    refuse "$1 replaces the system's file: add the line \"$3\" to it"
}
case $kind in
  plasma)
    [ "$SCREEN" != true ] || refuse "cannot keep the screen on under plasma: $advice"
    [ "$ROTATE" = 0 ] || refuse "cannot rotate the display under plasma: $advice"
    [ "$HIDE_POINTER" = false ] || refuse "cannot hide the pointer under plasma: $advice" ;;
  sway) expect_in "$home/.config/sway/config" /etc/sway/config 'include /etc/sway/config.d/*' ;;
  labwc)
    # Raspberry Pi OS reads both files, and the system's runs /etc/xdg/autostart.
    if grep -qs '^[^#]*xdg-autostart' /etc/xdg/labwc/autostart; then kind=labwc-pi
    else expect_in "$home/.config/labwc/autostart" xdg-autostart 'sh /etc/preflight/session.sh &'
    fi ;;
  cage)
    [ -n "$DESKTOP" ] || grep -qs /etc/preflight/session.sh "$file" "$home"/.*profile /etc/profile.d/* ||
      refuse "cage has no autostart: run \"sh /etc/preflight/session.sh\" at sign-in to start it, and set desktop: cage" ;;
esac
echo "$kind"
