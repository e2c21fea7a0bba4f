vars:
  users:
    - name: anna
      groups: [sudo]
      admin: true
    - name: ben
      uid: 3000
      shell: /bin/sh
    - name: former
      state: absent
tasks:
  - name: Manage the accounts
    for_each: "{{ users }}"
    user:
      name: "{{ item.name }}"
      uid: "{{ item.uid | default(none) }}"
      groups: "{{ item.groups | default(none) }}"
      shell: "{{ item.shell | default('/bin/bash') }}"
      ensure: "{{ item.state | default('present') }}"
  - name: Allow sudo
    for_each: "{{ users | selectattr('admin', 'defined') | selectattr('admin') | map(attribute='name') | list }}"
    loop_var: admin
    file:
      dest: /etc/sudoers.d/{{ admin }}
      content: "{{ admin }} ALL=(ALL) NOPASSWD: ALL\n"
      mode: 0440
      validate: [visudo, -cf, "%s"]
