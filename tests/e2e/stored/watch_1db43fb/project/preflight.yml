project: museum
inventory:
  hosts:
    - {name: a, transport: local}
    - {name: b, transport: local}
watch:
  hours:
    b: {timezone: Europe/Berlin, open: ["mon-sun 00:00-00:00"], closed: [2020-12-24]}
