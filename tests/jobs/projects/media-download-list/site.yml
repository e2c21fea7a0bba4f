become: true
vars:
  films:
    - open day.mp4
    - night.mp4
tasks:
  - name: Videos
    for_each: "{{ films }}"
    concurrency: 2
    download:
      url: http://127.0.0.1:8000/{{ item | urlencode }}
      dest: /srv/films/{{ item }}
  - name: Playlist
    file:
      dest: /srv/films/playlist.m3u
      content: |
        #EXTM3U
        {% for film in films %}
        /srv/films/{{ film }}
        {% endfor %}
