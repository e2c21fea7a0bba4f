- name: Restart nginx
  ansible.builtin.sysvinit: {name: nginx, state: restarted}
