- name: Restart the player
  become_user: player
  ansible.builtin.shell: echo "$(id -un) $HOME $SUDO_USER $(umask)" >> ~/restarts
