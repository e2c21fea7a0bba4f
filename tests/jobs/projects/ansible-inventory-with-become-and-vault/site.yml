tasks:
  - name: Name the network
    file:
      dest: /etc/player-network
      content: "{{ network | default('guests') }}"
