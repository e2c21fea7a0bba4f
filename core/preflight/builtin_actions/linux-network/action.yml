name: preflight/linux-network
description: Sets an IP address or joins Wi-Fi with NetworkManager, and rolls back settings that lock you out.

inputs:
  interface: {type: string, required: true, description: "the interface, such as eth0 or wlan0"}
  address: {type: string, default: "", description: "a static IPv4 address, such as 192.0.2.51/24; leave empty for DHCP"}
  gateway: {type: string, default: "", description: "the default gateway (router) for a static address, or \"none\" if the network has no router"}
  dns: {default: [], description: a list of DNS servers}
  ssid: {type: string, default: "", description: the name of the Wi-Fi network}
  password: {type: string, default: "", description: "the Wi-Fi network's WPA password, which should come from a secret"}
  undo_after: {type: int, default: 300, description: roll back to the old settings if the controller cannot reconnect within this many seconds}

tasks:
  # NetworkManager would skip a malformed value, and carry on without it.
  - name: Check the addresses
    assert:
      that:
        - address is match('(([0-9]+[.]){3}[0-9]+/([89]|[12][0-9]|3[0-2]))?$')
        - gateway is match('(([0-9]+[.]){3}[0-9]+|none)?$')
        - address == '' or gateway == 'none' or (gateway != '' and dns | length > 0)
        - dns | join(' ') is match('(([0-9]+[.]){3}[0-9]+ ?)*$')
        - ([address, gateway, dns] | join(' ')) is not search('25[6-9]|2[6-9][0-9]|[3-9][0-9]{2}|[0-9]{4}|(^|[^0-9])0[0-9]')
      fail_msg: >-
        write all three, with numbers up to 255: address: 192.0.2.51/24, gateway: 192.0.2.1, dns: [192.0.2.1].
        Without a router, write gateway: none

  - name: Check for NetworkManager
    read_only: true
    shell:
      script: |
        fail() { echo "$1" >&2; exit 1; }
        command -v nmcli >/dev/null ||
          fail "NetworkManager is not installed: install the package network-manager in an earlier task, and let it manage the interface"
        nmcli general status >/dev/null 2>&1 ||
          fail "NetworkManager is not running: start the service NetworkManager in an earlier task"

  - name: Look at the interface
    read_only: true
    register: last_trial
    shell:
      args: ["{{ interface }}"]
      script: |
        cd /sys/class/net
        [ -e "$1" ] || { echo "there is no interface $1; choose from:" * >&2; exit 1; }
        [ -e "/run/network-trial-$1" ] || cat "/etc/network-trial/$1.undone" 2>/dev/null || true

  - name: Report the last trial
    when: last_trial.stdout
    debug: {msg: "The last trial was undone: {{ last_trial.stdout }}"}

  - name: Script
    file: {dest: /usr/local/sbin/network-trial, src: network-trial.sh, mode: "0755"}

  - name: Settings
    file:
      dest: /etc/network-trial/{{ interface }}
      content_template: profile.ini
      mode: "0600"
      show_diff: "{{ ssid == '' }}"

  # Fails if the inventory needs the new address, so that the machine does not count as up to date.
  - name: Try the settings
    shell:
      cmd: /usr/local/sbin/network-trial
      args: [try, "{{ interface }}", "{{ undo_after }}", "{{ (target.address or target.name) if target.transport == 'ssh' else '' }}"]
      unless: &is_kept
        - sh
        - -c
        - |
          [ ! -e "/run/network-trial-$0" ] && [ ! -e "/etc/network-trial/$0.undone" ] &&
            [ "$(nmcli -g GENERAL.CONNECTION device show "$0")" = "preflight-$0" ] &&
            cmp -s "/etc/network-trial/$0" "/etc/NetworkManager/system-connections/preflight-$0.nmconnection" || exit 1
        - "{{ interface }}"

  # `retries` does not repeat a command that lost its connection, so waiting takes two tasks.
  - name: Wait for the switch, which may drop the connection
    read_only: true
    ignore_errors: true
    shell: &wait
      args: ["/run/network-trial-{{ interface }}"]
      script: while [ -e "$1" ] && [ ! -e "$1/active" ] && [ ! -e "$1/deferred" ]; do sleep 0.5; done

  - name: Reconnect (if this fails, correct the inventory and apply again at once)
    read_only: true
    retries: 7
    timeout: 150s # leaves time to correct the inventory
    shell: *wait

  - name: Keep the settings
    shell:
      cmd: /usr/local/sbin/network-trial
      args: [keep, "{{ interface }}"]
      unless: *is_kept
