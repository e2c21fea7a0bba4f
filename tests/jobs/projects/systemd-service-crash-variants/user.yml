become: true
tasks:
  - name: Account
    user: {name: kiosk}
  - name: Run the account's services without a login
    shell: {cmd: loginctl, args: [enable-linger, kiosk]}
  - name: Unit
    become: {user: kiosk}
    file:
      dest: /home/kiosk/.config/systemd/user/sign.service
      content: |
        [Service]
        ExecStart=sh -c 'echo no font found; sleep 3; exit 1'
        Restart=always
  - name: Run
    service: {name: sign, user: kiosk, state: running}
