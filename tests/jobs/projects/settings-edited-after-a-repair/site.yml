become: true
tasks:
  - symlink: {path: /srv/linked, to: /srv/new}
  - file_key: {path: /srv/linked/player.json, values: {volume: 70}}
  - archive: {src: release.tar, dest: /srv/unpacked, keep: [player.json]}
  - file_key: {path: /srv/unpacked/player.json, values: {volume: 70}}
  - shell: {script: "echo {} >/srv/old/player.json; touch /srv/reset", creates: /srv/reset}
  - file_key: {path: /srv/old/player.json, values: {volume: 70}}
