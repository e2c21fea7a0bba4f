tasks:
  - name: Videos
    for_each: [new.mp4, copied.mp4, stale.mp4]
    download:
      url: http://127.0.0.1:8080/{{ item }}
      dest: /srv/media/{{ item }}
  - name: A video from a server that is down today
    download: {url: "http://127.0.0.1:8081/guest.mp4", dest: /srv/media/guest.mp4}
  - name: The list of blocked pages, which is still empty
    download:
      url: http://127.0.0.1:8080/blocked.txt
      dest: /srv/media/blocked.txt
      checksum: sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
  - name: The header of the menu
    download: {url: "http://127.0.0.1:8080/header/", dest: /srv/media/header.inc}
