tasks:
  - file: {dest: /srv/prices, content: "{{ price }}"}
