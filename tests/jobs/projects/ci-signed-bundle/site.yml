vars:
  title: Amber
tasks:
  - name: Pages
    sync:
      src: pages
      dest: /srv/exhibit
      delete: true
  - name: Settings
    file:
      dest: /etc/exhibit.conf
      content_template: exhibit.conf.j2
      mode: "0600"
