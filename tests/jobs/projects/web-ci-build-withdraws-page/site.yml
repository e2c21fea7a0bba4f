tasks:
  - name: Publish the site
    sync: {src: dist, dest: /srv/www, delete: true}
  - name: Copy the videos
    sync: {src: videos, dest: /srv/videos, delete: true}
