become: true
tasks:
  - name: Group
    group:
      name: guides
  - name: Accounts
    for_each: [anna, ben]
    user:
      name: "{{ item }}"
      groups: [guides]
      shell: /bin/bash
  - name: Rule
    file:
      dest: /etc/sudoers.d/guides
      content: |
        %guides ALL=(root) NOPASSWD: /usr/bin/id
      mode: "0440"
      validate: [visudo, -cf, "%s"]
