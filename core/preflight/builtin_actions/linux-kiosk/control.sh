#!/bin/sh
# Written by preflight/linux-kiosk. Takes over the screen for the kiosk and gives it back, as root.
#
# Two kinds of unit compete for the screen: the display manager, and a console that signs the kiosk's
# own account in. "Conflicts=" does not hold at boot, so each gets a drop-in that skips it while the
# kiosk is enabled. The kiosk is enabled only once it has worked, so after a failure or a power cut
# in between, the machine boots as before.

# shellcheck source=/dev/null # the files that we source exist only on the target

START_S=180
MAX_RESTARTS=3
VT_LOCKSWITCH=0x560B VT_UNLOCKSWITCH=0x560C # from linux/vt.h

folder=/etc/preflight/kiosk units=/etc/systemd/system unit=preflight-kiosk.service
enabled=$units/multi-user.target.wants/$unit
policy=/etc/chromium/policies/managed/preflight-kiosk.json
no_sysrq=/etc/sysctl.d/zz-preflight-kiosk.conf
account='' job=''
[ ! -e $folder/settings ] || . $folder/settings
export LC_ALL=C PATH="$PATH:/usr/local/bin:/usr/sbin"
umask 022

die() { printf '%s\n' "$*" >&2; exit 1; }
property() { systemctl show --value -p "$1" $unit; }
read_clock() { IFS=. read -r now _ </proc/uptime; }

# --- Consoles

console_request() { perl -e 'ioctl(STDIN, hex shift, 0)' "$1" </dev/tty0; }

# The kernel's lock also holds while labwc restarts, when the console handles the keys itself.
lock_console() {
  ! command -v plymouth >/dev/null || plymouth quit # the boot splash waits for the display manager
  if ! grep -qx tty7 /sys/class/tty/tty0/active; then
    console_request $VT_UNLOCKSWITCH
    chvt 7
  fi
  console_request $VT_LOCKSWITCH
}

unlock_console() {
  console_request $VT_UNLOCKSWITCH
  timeout 10 chvt 1
}

# Print the unit, the account and the file of each automatic sign-in on a console.
list_sign_ins() {
  find $units -maxdepth 2 -printf '%f\n' | sed -nE 's/^((.*getty|autovt)(@.+)?\.service)(\.d)?$/\1/p' | sort -u |
    while read -r getty; do
      systemctl cat "$getty" 2>/dev/null | tr -d "\"'" | sed -e :a -e '/^[^#;].*\\$/{N;s/\\\n/ /;ba' -e '}' |
        awk -v getty="$getty" '
          /^# \// { file = $2 }
          /^ *ExecStart *=/ { found = sub(/.* (--autologin[= ]|-a) */, "") ? $1 " " file : "" }
          END { if (found) print getty, found }'
    done
}

# --- The units that compete for the screen

# Set $rivals to these units. Warn of the other accounts' sign-ins.
find_rivals() {
  rivals=display-manager.service
  while read -r getty other file; do
    if [ "$other" = "$account" ]; then rivals="$rivals $getty"
    elif [ -n "$other" ]; then
      echo "preflight-warning: console_signed_in: $other still signs in automatically on a console, so that shell" \
        "shows whenever the kiosk is stopped: add the task 'file: {dest: $file, ensure: absent}' before this one, and reboot" >&2
    fi
  done <<END
$(list_sign_ins)
END
}

stop_rivals() {
  find_rivals 2>/dev/null # is-started gives the warning
  for rival in $rivals; do
    mkdir -p "$units/$rival.d"
    printf '[Unit]\nConditionPathExists=!%s\n' $enabled >"$units/$rival.d/preflight-kiosk.conf" || return
    systemctl -q is-active "$rival" || continue
    echo "$rival" >>$folder/stopped-units
    systemctl stop "$rival" || return
  done
}

# --- Cancels

# A cancel sends SIGTERM, and SIGKILL a second later. The first misses a command that has only just
# started, and the shell would put off its trap until that has ended. It does not during "wait".
interruptibly() {
  "$@" &
  job=$!
  wait $job
  job_code=$? job=''
  return $job_code
}

# End the job first, since it may be about to hold an app.
bring_apps_back() {
  trap '' INT TERM
  [ -z "$job" ] || kill -KILL "$job" 2>/dev/null
  for_apps shorten-hold
}

# --- The session

list_apps() { grep -lsxE "account=($account|'')" /etc/preflight/apps/*/settings | cut -d/ -f5; }
for_apps() { for app in $(list_apps); do interruptibly preflight-app "$1" "$app" >/dev/null; done; }

# PAM moves the session's processes out of the service, so they would outlive it.
end_sessions() {
  for session in $(loginctl show-user --value -p Sessions "$account" 2>/dev/null); do
    [ -z "$(loginctl show-session --value -p Seat "$session")" ] || loginctl terminate-session "$session"
  done
}

# A health check does not wait for a launcher, so we do.
is_session_up() {
  grep -qsx "$(property MainPID)" "/run/user/$(id -u "$account")/preflight-kiosk.pid" || return
  for app in $(list_apps); do
    ! preflight-app status --json | grep -qF "\"name\":\"$app\",\"state\":\"not-running\"" || return
  done
}

wait_for_session() {
  read_clock
  deadline=$((now + START_S)) most_restarts=$(($(property NRestarts) + MAX_RESTARTS))
  until is_session_up; do
    read_clock
    [ "$now" -lt $deadline ] && [ "$(property NRestarts)" -lt $most_restarts ] || return
    sleep 2
  done
}

is_started() {
  find_rivals
  [ -e $enabled ] && [ -e $no_sysrq ] && systemctl -q is-active $unit && $folder/system.sh is-current || return
  for rival in $rivals; do [ -e "$units/$rival.d/preflight-kiosk.conf" ] || return; done
}

turn_off_sysrq() {
  [ -e $no_sysrq ] || sysctl kernel.sysrq >$folder/old-sysrq
  echo kernel.sysrq=0 >$no_sysrq
  sysctl -qep $no_sysrq
}

# After a cancel in here, systemd finishes the restart, or starts a session that has ended.
restart_session() { stop_rivals && systemctl daemon-reload && { end_sessions; systemctl restart $unit; }; }

take_over() {
  turn_off_sysrq
  $folder/system.sh apply # the kiosk also works without these settings
  for_apps hold # so that they can save before they lose their display
  interruptibly restart_session
  code=$?
  for_apps release
  [ $code = 0 ] && wait_for_session && systemctl -q enable $unit && sync
}

give_back() {
  systemctl -q disable --now $unit
  end_sessions
  unlock_console
  rm -f $no_sysrq $units/*.d/preflight-kiosk.conf
  [ ! -e $folder/old-sysrq ] || sysctl -qep $folder/old-sysrq
  $folder/system.sh remove
  systemctl daemon-reload
  [ ! -e $folder/stopped-units ] || xargs systemctl start <$folder/stopped-units
  rm -f $folder/stopped-units
  ! systemctl -q is-active graphical.target || systemctl start display-manager 2>/dev/null # one that came after us
}

# A kiosk that has worked before stays locked, and keeps trying.
start() {
  trap '' HUP PIPE # a desktop may take its Wi-Fi, and so our connection, with it
  trap 'bring_apps_back; [ -e $enabled ] || give_back; exit 1' INT TERM
  began=$(date +%s)
  take_over && echo "the kiosk is on the screen" && return
  cause=$(journalctl -qo cat -t preflight-kiosk --since "@$began" | sed -n '1{s/^.*\] //;p}')
  advice="${cause:+$cause; }see 'journalctl -t preflight-kiosk'"
  [ ! -e $enabled ] || die "the kiosk did not start: $advice"
  give_back
  die "the kiosk did not start, so the screen was given back: $advice"
}

# Before the former player or server goes, since a cancel may keep the session from restarting.
show_page() { [ ! -e $policy ] || preflight-app restart browser >/dev/null 2>&1; }

# Without our policy, the browser is that of another task.
remove_page() {
  [ -e $policy ] || return 0
  [ ! -d /etc/preflight/apps/browser ] || preflight-app remove browser || exit
  rm -f /etc/preflight/browser.sh /etc/xdg/autostart/preflight-browser.desktop "${policy%/*}/preflight-idle.json" $policy
}

remove() {
  remove_page >/dev/null
  # The settings of linux-screen would turn every account's desktop, and keep it from locking.
  rm -f /etc/preflight/screen.sh /etc/xdg/autostart/preflight-screen.desktop \
    /etc/systemd/sleep.conf.d/preflight.conf /run/systemd/sleep.conf.d/preflight.conf /etc/X11/xorg.conf.d/90-preflight-touch.conf
  if [ -e $no_sysrq ] || [ -e $enabled ]; then # otherwise it never had the screen
    for_apps hold
    give_back
    for_apps release
  fi
  rm -rf "${units:?}/$unit" $folder && systemctl daemon-reload && echo "the kiosk is removed"
}

case $1 in
  start) start ;;
  is-started) is_started ;;
  remove) remove ;;
  show-page) show_page ;;
  remove-page) remove_page ;;
  before-session) lock_console ;;
  after-session) ! systemctl list-jobs $unit | grep -qw stop || unlock_console ;; # but not for a restart
  *) die "this script is for preflight/linux-kiosk: use 'systemctl stop|start preflight-kiosk'" ;;
esac
