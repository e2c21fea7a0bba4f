vars:
  code: secret:door
tasks:
  - name: Front door
    module: door
    params: {path: /srv/front, entry: "secret:door"}
  - name: Side doors
    module: door
    params: {path: "/srv/{{ item }}", entry: "{{ item }}-{{ code }}"}
    for_each: [east, west]
