tasks:
  - name: Volume
    file:
      content: "{{ volume }}"
      dest: /home/deploy/volume
