vars:
  editors:
    anna: 2501
    ben: 2502
tasks:
  - name: Group
    group:
      name: editors
      gid: 2500
  - name: Editors
    for_each: "{{ editors | dict2items }}"
    user:
      name: "{{ item.key }}"
      uid: "{{ item.value }}"
      groups:
        - editors
  - name: Shared folder
    directory:
      path: /srv/shared
      group: editors
      mode: "2770"
