- name: Repository of the vendor
  ansible.builtin.apt_repository: {repo: "deb [trusted=yes] file:/srv/vendor ./", filename: vendor}

- name: Packages
  ansible.builtin.apt: {name: [vendor-player, cron, nginx], install_recommends: false}

- name: Nightly job
  ansible.builtin.cron: {name: Tidy up, hour: "3", minute: "0", job: "rm -f /tmp/player-*", user: player}

- name: Site
  ansible.builtin.copy:
    dest: /etc/nginx/conf.d/pages.conf
    content: "server { listen 127.0.0.1:8080; root /opt/pages; }\n"
  notify: Restart nginx
