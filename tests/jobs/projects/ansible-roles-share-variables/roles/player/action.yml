tasks:
  - name: Configure the player
    file:
      content_template: player.conf.j2
      dest: "{{ common_home }}/player.conf"
      owner: "{{ common_user }}"
