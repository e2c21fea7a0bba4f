tasks:
  - name: Trailer from the vendor
    for_each: [target, controller]
    download:
      url: http://127.0.0.1:8000/trailer.mp4
      dest: /srv/media/{{ item }}/trailer.mp4
      via: "{{ item }}"
  - name: Welcome video from the intranet
    for_each: [target, controller]
    download:
      url: http://127.0.1.1:8000/welcome.mp4
      dest: /srv/media/{{ item }}/welcome.mp4
      via: "{{ item }}"
