inventory:
  groups:
    north:
      vars:
        wifi:
          ssid: Museum North
          password: secret:wifi_north
    south:
      vars:
        wifi:
          ssid: Museum South
          password: secret:wifi_south
  hosts:
    - name: lobby
      transport: local
      groups: [north]
    - name: cafe
      transport: local
      groups: [south]
