become: true
tasks:
  - name: Account
    user:
      name: editor
  - name: News
    sync:
      src: news
      dest: /srv/news
      owner: editor
      delete: true
  - name: Index
    on_change: News
    shell:
      script: ls /srv/news > /srv/news-index
