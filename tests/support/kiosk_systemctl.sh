#!/bin/sh
# Stands in for systemctl in the "debian13" lab, which cannot boot. It knows only the service of
# linux-kiosk, and runs its real command on a virtual monitor. vm/test_kiosk.py has the real systemd.
# It also lets the package cups start its server, and the kiosk restart WirePlumber.

unit=/etc/systemd/system/preflight-kiosk.service
link=/etc/systemd/system/multi-user.target.wants/preflight-kiosk.service
account=$(sed -n 's/^User=//p' $unit 2>/dev/null)

stop() { while pkill -KILL -U "$account"; do sleep 0.1; done; }

start() {
  runtime=/run/user/$(id -u "$account")
  install -d -m 700 -o "$account" "$runtime"
  monitors=$(cat /run/lab-monitors 2>/dev/null || echo 1) # a test may write this file
  setsid -f systemd-cat -t preflight-kiosk setpriv --reuid="$account" --regid="$(id -g "$account")" --init-groups \
    --reset-env env -C / XDG_RUNTIME_DIR="$runtime" XDG_SESSION_TYPE=wayland WLR_BACKENDS=headless WLR_RENDERER=pixman \
    WLR_HEADLESS_OUTPUTS="$monitors" "$(sed -n 's/^ExecStart=//p' $unit)" </dev/null >/dev/null 2>&1
}

case $* in
  daemon-reload) ;;
  '--user try-restart wireplumber.service')
    pkill -x wireplumber || exit 0
    while pgrep -x -r D,R,S wireplumber >/dev/null; do sleep 0.1; done
    DBUS_SESSION_BUS_ADDRESS=unix:path=$XDG_RUNTIME_DIR/bus setsid -f systemd-cat wireplumber 9>&-
    ;;
  *is-enabled*\ cups.service) echo enabled ;;
  *start*\ cups.service*) pgrep -x cupsd >/dev/null || /usr/sbin/cupsd ;;
  *\ cups* | *\ ssl-cert*) exit 1 ;;
  *is-active\ preflight-kiosk*) pgrep -x labwc >/dev/null ;;
  *MainPID*) pgrep -ox labwc ;;
  *NRestarts*) echo 0 ;;
  # As with systemd, the job goes on if its client is cancelled. cat waits for its end.
  restart*) env -i PATH="$PATH" setsid -f "$0" run-restart 2>&1 | cat ;;
  run-restart) stop && start ;;
  *enable*) ln -sf $unit $link ;;
  *disable*) stop && rm -f $link ;;
  *) exit 1 ;;
esac
