tasks:
  - name: A public file keeps its readers, whatever its group
    file: {dest: /srv/player/public.conf, content: "volume=70\n"}
  - name: The folder passes its group on
    file: {dest: /srv/player/shared/player.conf, content: "volume=70\n", mode: "0640"}
  - name: The service no longer needs this file
    file: {dest: /srv/player/retired.conf, content: "volume=70\n", group: deploy}
