tasks:
  - file: {dest: /srv/player/private.conf, content: "volume=70\n", mode: "0640"}
