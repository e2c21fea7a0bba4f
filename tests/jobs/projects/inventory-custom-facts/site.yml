vars:
  width: "{{ facts.own.screen.split('x')[0] | int }}"
tasks:
  - name: Choose the video
    file:
      dest: /etc/film
      content: |
        film-{{ '4k' if width > 1920 else 'hd' }}.mp4 {{ facts.own.second_screen | default('off', true) }}
