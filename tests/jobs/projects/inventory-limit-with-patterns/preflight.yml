inventory:
  groups:
    museum:
      children: [upstairs, downstairs]
      vars:
        volume: 60
    upstairs:
      vars:
        volume: 20
    downstairs: {}
  hosts:
    - name: hall-1
      transport: local
      groups: [upstairs]
    - name: hall-2
      transport: local
      groups: [upstairs]
    - name: shop
      transport: local
      groups: [downstairs]
    - name: office
      transport: local
