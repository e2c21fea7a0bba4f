become: true
vars:
  people:
    anna:
      groups: [video, audio]
      editor: vim
    ben:
      shell: /bin/sh
tasks:
  - name: Accounts
    for_each: "{{ people | dict2items }}"
    user:
      name: "{{ item.key }}"
      groups: "{{ item.value.groups | default(none) }}"
      shell: "{{ item.value.shell | default('/bin/bash') }}"
  - name: Editors
    for_each: "{{ people | dict2items | selectattr('value.editor', 'defined') | list }}"
    file_line:
      path: /home/{{ item.key }}/.profile
      marker: "# {mark} ANSIBLE MANAGED BLOCK"
      block: |
        export EDITOR={{ item.value.editor }}
        export PATH="${HOME}/bin:${PATH}"
  - name: Look at the homes
    for_each: "{{ people.keys() | list }}"
    stat:
      path: /home/{{ item }}
    register: homes
  - name: Welcome notes
    for_each: "{{ homes.results }}"
    when: item.stat.exists
    file:
      dest: /home/{{ item.item }}/WELCOME
      content: "Hello {{ item.item | capitalize }}\n"
