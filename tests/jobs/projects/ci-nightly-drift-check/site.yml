tasks:
  - name: Read the kernel's name
    shell:
      cmd: uname
    read_only: true
    register: kernel
  - name: Settings
    when: kernel.stdout == 'Linux'
    file:
      dest: /etc/player.conf
      content: |
        volume=70
  - name: Make the cache
    shell:
      script: mkdir /var/cache/player
      creates: /var/cache/player
