name: museum/network
description: Sets an address or joins Wi-Fi, with NetworkManager. One apply tries the settings, and a second keeps them.

inputs:
  interface: {type: string, required: true, description: "such as eth0 or wlan0"}
  address: {type: string, default: "", description: "such as 192.0.2.51/24; DHCP if empty"}
  gateway: {type: string, default: "", description: "the router, for a static address"}
  dns: {default: [], description: a list of name servers}
  ssid: {type: string, default: "", description: the name of the Wi-Fi network}
  password: {type: string, default: "", description: "its WPA password, from a secret"}
  undo_after: {type: int, default: 300, description: the seconds that are left for the second apply}

tasks:
  # NetworkManager would skip a malformed value, and carry on without it.
  - name: Check the addresses
    assert:
      that:
        - address is match('(([0-9]+[.]){3}[0-9]+/[0-9]+)?$')
        - gateway is match('(([0-9]+[.]){3}[0-9]+)?$')
        - dns | join(' ') is match('(([0-9]+[.]){3}[0-9]+ ?)*$')
      fail_msg: "write them like this: address: 192.0.2.51/24, gateway: 192.0.2.1, dns: [192.0.2.1]"

  - name: Script
    file: {dest: /usr/local/sbin/network-trial, src: network-trial.sh, mode: "0755"}

  - name: Settings
    file:
      dest: /etc/network-trial/{{ interface }}
      content_template: profile.ini
      mode: "0600"
      show_diff: "{{ ssid == '' }}"

  - name: Keep the settings
    shell:
      cmd: /usr/local/sbin/network-trial
      args: [keep, "{{ interface }}"]
      unless: [sh, -c, '! cmp -s "/etc/network-trial/$0" "/run/network-trial-$0/active"', "{{ interface }}"]

  - name: Try the settings; apply again within {{ undo_after }} s to keep them
    shell:
      cmd: /usr/local/sbin/network-trial
      args: [try, "{{ interface }}", "{{ undo_after }}"]
      unless:
        - sh
        - -c
        - cmp -s "/etc/network-trial/$0" "/etc/NetworkManager/system-connections/preflight-$0.nmconnection" || exit 1
        - "{{ interface }}"
