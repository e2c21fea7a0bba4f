- name: Upgrade
  block:
    - name: Test the upgrade
      ansible.builtin.shell: echo 'no such version' >&2; exit 3
  rescue:
    - name: Roll back
      ansible.builtin.copy: {dest: /opt/rolled-back, content: ""}
    - name: Give up
      ansible.builtin.fail: {msg: the upgrade was rolled back}
  always:
    - name: Unlock
      ansible.builtin.copy: {dest: /opt/unlocked, content: ""}

- name: Announce the upgrade
  ansible.builtin.copy: {dest: /opt/upgraded, content: ""}
