tasks:
  - name: Banner
    file:
      src: banner.txt
      dest: /srv/banner.txt
