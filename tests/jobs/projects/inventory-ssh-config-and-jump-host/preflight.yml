inventory:
  hosts:
    - name: kiosk
