#!/bin/sh
# Changes an interface's NetworkManager profile without locking you out.
#
#   network-trial try INTERFACE SECONDS HOST   switch in the background, and back SECONDS later
#   network-trial keep INTERFACE               make the switch permanent
#
# "keep" must be called after the switch, which proves that the controller still gets through.
# HOST is the machine's address in the inventory, or empty in a local run. If this run cannot give
# that proof, "try" fails, and the switch waits until the SSH connection has ended.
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
reason=$wanted.undone # why the trial ended; written in advance, in case the power fails
trial=/run/$unit      # systemd removes this folder with the unit. Its files:
#   profile    the settings on trial
#   previous   the UUID of the connection to return to
#   deferred   exists while the switch waits for the run to end
#   active     exists once the settings work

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

# Prints field 1 (address), 2 (prefix) or 3 (gateway) of the static address on trial.
static() { sed -n 's/^address1=//p' "$trial/profile" | tr / , | cut -d, -f"$1"; }

is_kept_and_active() {
  cmp -s "$wanted" "$kept" &&
    [ "$(nmcli -g GENERAL.CONNECTION device show "$interface")" = "preflight-$interface" ]
}

is_in_use() {
  if [ -e "$trial" ]; then cmp -s "$wanted" "$trial/profile"; else is_kept_and_active; fi
}

needs_second_apply() {
  addresses=$(ip -4 -oneline address show dev "$interface")
  case $addresses in
    "" | *" $(static 1)/"*) false ;;  # no address is lost
    *" $1/"*) [ -n "$(static 1)" ] ;; # the inventory's is lost, unless DHCP gives it again
    *) [ -z "$1" ] ;;                 # a local run would not notice a lock-out
  esac
}

# Asks by ARP, because some routers ignore a ping.
answers() {
  ip neighbour flush to "$1" dev "$interface"
  for _ in $(seq 10); do
    ip neighbour replace "$1" dev "$interface" nud none use
    sleep 1
    if ip neighbour show to "$1" dev "$interface" | grep -q lladdr; then return; fi
  done
  return 1
}

note() { echo "$1" >"$reason"; sync "$reason"; }

give_up() { note "$1"; fail "$1"; }

end_without_undo() {
  while [ "$(systemctl show --value --property LoadState "$unit")" = loaded ]; do
    systemctl kill --signal KILL "$unit" 2>/dev/null || true # any other signal could run its trap
    sleep 0.2
  done
}

undo() {
  lock
  echo "undoing the settings of $interface"
  rm -f "$trial/active" "$on_trial"
  nmcli connection reload
  previous=$(cat "$trial/previous")
  [ -z "$previous" ] || nmcli connection up uuid "$previous" ifname "$interface"
}

case $1 in
  try)
    if [ ! -e "$trial/deferred" ] && is_in_use; then exit; fi
    state=$(nmcli -g GENERAL.STATE device show "$interface")
    case $state in
      *unmanaged*) fail "NetworkManager does not manage $interface: see nmcli device" ;;
      *unavailable*) fail "$interface is unavailable: plug in its cable, or switch Wi-Fi on" ;;
    esac
    lock
    # A trial that replaces another returns to the connection from before both.
    previous=$(cat "$trial/previous" 2>/dev/null) ||
      previous=$(nmcli -g UUID,DEVICE connection show --active | sed -n "s/:$interface\$//p")
    end_without_undo
    install -D -m 600 "$wanted" "$trial/profile"
    echo "$previous" >"$trial/previous"
    awaited=$$
    if needs_second_apply "$4"; then
      touch "$trial/deferred"
      awaited=$(ssh_process)
    fi
    systemd-run --quiet --collect --unit "$unit" --property "RuntimeDirectory=$unit" \
      "$0" switch "$interface" "$3" "$awaited" || { rm -r "$trial"; exit 1; }
    [ ! -e "$trial/deferred" ] ||
      fail "ON TRIAL: $interface switches when this run ends. Put the new address into the inventory and apply again within $3 s, or the change is undone"
    ;;
  switch)
    trap undo EXIT
    trap 'give_up "it was stopped, or the machine restarted"' TERM
    note "the machine restarted"
    if [ -n "$4" ]; then
      while [ -d "/proc/$4" ]; do sleep 0.2; done
      sleep 3 # for the result of "try" to reach the controller
    else
      sleep 30 # another kind of connection, whose end cannot be seen
    fi
    rm -f "$trial/deferred"
    install -D -m 600 "$trial/profile" "$on_trial"
    nmcli connection reload
    # By file name, so that an invalid profile fails instead of bringing up the one in /etc.
    nmcli connection up filename "$on_trial" ||
      give_up "$interface did not connect. Check that the address is right and free, or the Wi-Fi name and password; see journalctl -u NetworkManager"
    gateway=$(static 3)
    [ -z "$gateway" ] || answers "$gateway" || give_up "the gateway $gateway did not answer"
    touch "$trial/active"
    sleep "$3"
    give_up "no apply got through within $3 s"
    ;;
  keep)
    lock
    if [ -e "$trial/active" ]; then
      cp "$trial/profile" "$kept~" # NetworkManager ignores this name
      sync "$kept~"
      mv "$kept~" "$kept"
      sync "${kept%/*}"
      end_without_undo
      rm -f "$on_trial"
      nmcli connection reload
    elif [ -e "$trial" ]; then
      fail "$interface is still switching: apply again in a moment"
    elif ! is_kept_and_active; then
      rm -f "$wanted" # so that a retry, which would skip "try", asks for an apply
      fail "the trial was undone: $(cat "$reason")"
    fi
    rm -f "$reason"
    sync "${reason%/*}"
    ;;
esac
