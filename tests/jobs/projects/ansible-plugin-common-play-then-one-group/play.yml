- hosts: all
  become: true
  serial: 100%
  tasks:
    - copy: {dest: /etc/motd, content: Museum, mode: "0644"}
- hosts: db
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    - copy: {dest: /etc/primary, content: "{{ ansible_play_hosts[0] }}", mode: "0644"}
      run_once: true
