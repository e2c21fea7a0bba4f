project: museum

# Outside these hours, the Linux screens are dark and silent. "watch", below, uses the same values.
vars:
  time_zone: &zone Europe/Berlin
  opening_hours: &hours
    - 09:30-18:30 # or by day: tue-fri 09:30-18:30; sat,sun 10:00-20:00
    - 2027-12-24 to 2027-12-26 closed

inventory:
  vars_dir: . # read group_vars/ and host_vars/
  groups:
    linux: {children: [browsers, players, signs, exhibits]}
    browsers: {}
    players: {}
    signs: {}
    exhibits: {}
    windows: {}
    projectors: {}
  hosts:
    - {name: lobby-1, address: 192.0.2.11, username: admin, groups: [browsers]}
    - {name: lobby-2, address: 192.0.2.12, username: admin, groups: [browsers]}
    - {name: cinema, address: 192.0.2.21, username: admin, groups: [players]}
    - {name: gallery, address: 192.0.2.22, username: admin, groups: [players]}
    - {name: foyer, address: 192.0.2.23, username: admin, groups: [signs]}
    - {name: minerals, address: 192.0.2.25, username: admin, groups: [exhibits]}
    - name: shop
      address: 192.0.2.31
      transport: winrm
      username: preflight
      password: secret:windows-login
      groups: [windows]
    - {name: dome, address: 192.0.2.41, transport: none, port: 4352, groups: [projectors]}

# For "preflight watch".
watch:
  hours:
    all: {timezone: *zone, open: *hours}
  alerts:
    technicians: {webhook: secret:chat-hook}
