vars:
  mounts:
    - source: nas:/export/films
      path: /mnt/films
      type: nfs
      options: ro,nofail,_netdev
    - source: tmpfs
      path: /var/cache/player
      type: tmpfs
      options: size=64m
tasks:
  - name: Mount points
    for_each: "{{ mounts }}"
    directory:
      path: "{{ item.path }}"
  - name: Mounts
    for_each: "{{ mounts }}"
    file_line:
      path: /etc/fstab
      regex: '\s{{ item.path }}\s'
      line: "{{ item.source }} {{ item.path }} {{ item.type }} {{ item.options }} 0 0"
  - name: No swap
    file_line:
      path: /etc/fstab
      regex: '^([^#].*\sswap\s.*)$'
      replace: '# \1'
  - name: Fewer writes
    file_line:
      path: /etc/fstab
      regex: 'ext4 errors='
      replace: ext4 noatime,errors=
