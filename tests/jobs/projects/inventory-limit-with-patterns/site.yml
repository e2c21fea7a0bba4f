tasks:
  - name: Volume
    file:
      dest: /srv/screens/{{ target.name }}
      content: "{{ volume }}"
