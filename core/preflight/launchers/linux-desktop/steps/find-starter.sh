# Warn if the console signs an account in, but nothing starts a desktop for it.
# shellcheck shell=sh

[ ! -L /etc/systemd/system/display-manager.service ] && [ ! -e /etc/preflight/kiosk/settings ] || exit 0
account=$(sed -n 's/.*--autologin \([^ ]*\).*/\1/p' /etc/systemd/system/getty@tty1.service.d/*.conf 2>/dev/null | tail -n 1)
home=$(getent passwd -- "$account" | cut -d: -f6)
[ -n "$home" ] || exit 0
# Stay quiet if a session runs, or a login script or a service may start one.
for socket in /run/user/"$(id -u -- "$account")"/wayland-? /tmp/.X11-unix/X*; do
  [ ! -S "$socket" ] || [ "$(stat -c %U "$socket")" != "$account" ] || exit 0
done
grep -rqsE '^[^#]*\b(startx\w*|xinit|labwc|sway|cage|gnome-session|startplasma|preflight/session)\b' \
  "$home"/.*profile "$home"/.*login "$home"/.*shrc "$home/.config/systemd" /etc/profile.d /etc/rc.local /etc/systemd/system && exit
echo "preflight-missing: desktop_missing: no display manager starts the desktop, so the screen will show" \
  "$account's shell: install one, or use preflight/linux-kiosk" >&2
