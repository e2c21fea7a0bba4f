become: true
tasks:
  - name: Download
    download:
      url: http://127.0.0.1:8084/tool-{{ version }}.tar.gz
      dest: /var/cache/tool.tar.gz
      checksum: sha256:{{ digest }}
  - name: Unpack
    archive:
      remote_src: /var/cache/tool.tar.gz
      dest: /opt/tool
      strip_components: 1
      delete: true
  - name: Command
    symlink:
      path: /usr/local/bin/tool
      to: /opt/tool/bin/tool
