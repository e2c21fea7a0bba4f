become: true
vars:
  team:
    - name: anna
      groups: [sudo, staff]
    - name: ben
      groups: [staff]
tasks:
  - name: Accounts
    for_each: "{{ team }}"
    user:
      name: "{{ item.name }}"
      groups: "{{ item.groups }}"
      shell: /bin/bash
      password_hash: "*"
  - name: Keys
    for_each: "{{ team }}"
    authorized_key:
      user: "{{ item.name }}"
      src: keys/{{ item.name }}.pub
