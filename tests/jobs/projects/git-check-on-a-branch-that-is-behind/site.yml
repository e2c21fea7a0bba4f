tasks:
  - file: {dest: /srv/prices, content: five}
  - file: {dest: /srv/hours, content: mornings}
