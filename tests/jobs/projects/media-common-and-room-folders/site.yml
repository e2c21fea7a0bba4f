tasks:
  - name: Videos
    for_each:
      - common
      - "{{ target.name }}"
    sync:
      src: films/{{ item }}
      dest: /srv/films
