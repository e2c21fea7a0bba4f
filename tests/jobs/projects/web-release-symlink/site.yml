become: true
tasks:
  - name: Upload release {{ release }}
    sync:
      src: public/
      dest: /var/www/site/releases/{{ release }}/
      owner: www-data
      group: www-data
      delete: true
  - name: Activate the release
    symlink:
      path: /var/www/site/current
      to: /var/www/site/releases/{{ release }}
