tasks:
  - name: Clear the room's videos
    shell: {script: "rm -rf /srv/media/{{ folder }}/*"}
