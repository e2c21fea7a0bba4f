become: true
tasks:
  - name: Download
    download:
      url: http://127.0.0.1:8000/tool-{{ version }}.tar.gz
      dest: /tmp/tool.tar.gz
      checksum: sha256:{{ checksum }}
  - name: Unpack
    archive:
      remote_src: /tmp/tool.tar.gz
      dest: /opt/tool
      strip_components: 1
  - name: Link
    symlink:
      path: /usr/local/bin/tool
      to: /opt/tool/bin/tool
