- name: Account
  ansible.builtin.user: {name: player, uid: 1500}

- name: Work as the player
  become_user: player
  block:
    - name: Settings
      ansible.builtin.template: {src: player.conf.j2, dest: "~/player.conf", mode: "0600"}
      notify: Restart the player
    - name: Label
      museum.tools.label: {path: "~/label", text: "{{ gallery }}"}
