tasks:
  - name: Configure the sound
    file:
      dest: /etc/player/audio.conf
      content: volume=70
  - name: Configure the screen
    file:
      dest: /etc/player/video.conf
      content: rotate=90
  - name: Look for the licence
    stat:
      path: /etc/player.licence
    register: licence
  - name: Stop without a licence
    assert:
      that: licence.stat.exists
      fail_msg: Copy the licence to the machine first
  - name: Restart the player
    on_change:
      - Configure the sound
      - Configure the screen
    shell:
      script: echo $(cat /etc/player/audio.conf) $(cat /etc/player/video.conf) >> /var/log/restarts
