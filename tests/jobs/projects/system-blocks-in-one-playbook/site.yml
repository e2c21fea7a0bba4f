vars:
  night: false
tasks:
  - name: Day mode
    file_line: {path: /etc/player/mode, block: day}
    when: not night
  - name: Night mode
    file_line: {path: /etc/player/mode, block: night}
    when: night
  - name: A setting of the player
    file_line: {path: /etc/player/equal, block: same}
  - name: The same setting for the browser
    file_line: {path: /etc/player/equal, block: "same\n"}
  - name: Films
    file_line: {path: /etc/player/servers, block: films}
  - name: Sounds
    file_line: {path: /etc/player/servers, block: sounds, marker: "# {mark} sounds"}
  - name: Remove the old block
    file_line: {path: /etc/player/replaced, block: old, ensure: absent}
    tags: [once]
  - name: Write the new block
    file_line: {path: /etc/player/replaced, block: new}
  - name: A draft
    file_line: {path: /etc/player/spelt-out, block: draft, marker: "# {mark} PREFLIGHT BLOCK"}
    tags: [once]
  - name: The final text
    file_line: {path: /etc/player/spelt-out, block: final, marker: "# {mark} PREFLIGHT BLOCK"}
