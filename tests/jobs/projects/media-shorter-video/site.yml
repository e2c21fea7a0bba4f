tasks:
  - name: Video
    file:
      src: /mnt/nas/loop.mp4
      dest: /srv/loop/loop.mp4
  - name: Remove the Christmas videos
    directory:
      path: /srv/loop/christmas
      ensure: absent
  - name: Remove expired videos
    for_each:
      - sale.mp4
      - easter.mp4
    file:
      dest: /srv/loop/{{ item }}
      ensure: absent
