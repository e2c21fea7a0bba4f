#!/bin/sh
# Changes an interface's NetworkManager profile without locking you out.
#
#   network-trial try INTERFACE SECONDS   switch once this SSH connection ends, and back SECONDS later
#   network-trial keep INTERFACE          make the switch permanent
#
# The profile on trial lies in /run, where it hides the one with the same UUID in /etc. Only "keep"
# writes to /etc, so a power cut ends a trial too.
set -eu
export LC_ALL=C
umask 077
interface=$2
unit=network-trial-$interface
wanted=/etc/network-trial/$interface
on_trial=/run/NetworkManager/system-connections/preflight-$interface.nmconnection
kept=/etc${on_trial#/run}
active=/run/$unit/active # a copy of the profile once it is up; systemd removes it with the unit

fail() { echo "$1" >&2; exit 1; }

# Keeping and undoing exclude each other.
lock() { exec 9>"/run/$unit.lock"; flock 9; }

# Prints the process that serves this SSH connection, if there is one.
ssh_process() {
  pid=$$
  while [ "$pid" -gt 1 ]; do
    case $(cat "/proc/$pid/comm") in sshd* | dropbear) echo "$pid"; return ;; esac
    pid=$(awk '$1 == "PPid:" { print $2 }' "/proc/$pid/status")
  done
}

undo() {
  lock
  echo "undoing the settings of $interface"
  rm -f "$active" "$on_trial"
  nmcli connection reload
  [ -z "$previous" ] || nmcli connection up uuid "$previous" ifname "$interface"
}

case $1 in
  try)
    state=$(nmcli -g GENERAL.STATE device show "$interface")
    case $state in
      *unmanaged*) fail "NetworkManager does not manage $interface: see nmcli device" ;;
      *unavailable*) fail "$interface is unavailable: plug in its cable, or switch Wi-Fi on" ;;
    esac
    ! systemctl --quiet is-active "$unit" ||
      fail "an earlier trial of $interface is still connecting, or has other settings: apply again later"
    systemd-run --quiet --collect --unit "$unit" --property "RuntimeDirectory=$unit" \
      "$0" switch "$interface" "$3" "$(ssh_process)"
    ;;
  switch)
    if [ -n "$4" ]; then
      while [ -d "/proc/$4" ]; do sleep 0.2; done
    else
      sleep 30 # another kind of connection, whose end cannot be seen
    fi
    previous=$(nmcli -g UUID,DEVICE connection show --active | sed -n "s/:$interface\$//p")
    trap undo EXIT
    install -D -m 600 "$wanted" "$on_trial"
    nmcli connection reload
    # By file name, so that an invalid profile fails instead of bringing up the one in /etc.
    nmcli connection up filename "$on_trial"
    cp "$on_trial" "$active"
    sleep "$3"
    ;;
  keep)
    lock
    [ -e "$active" ] || fail "too late: the settings of $interface were undone; apply again"
    cp "$active" "$kept~" # NetworkManager ignores this name
    sync "$kept~"
    mv "$kept~" "$kept"
    sync "${kept%/*}"
    systemctl kill --signal KILL "$unit" # any other signal could run its trap
    rm -f "$active" "$on_trial"
    nmcli connection reload
    ;;
esac
