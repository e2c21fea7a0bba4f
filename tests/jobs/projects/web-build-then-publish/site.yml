tasks:
  - name: Sources
    sync:
      src: handbook
      dest: /usr/local/src/handbook
  - name: Build
    on_change: Sources
    shell:
      cmd: make
      working_dir: /usr/local/src/handbook
  - name: Publish
    sync:
      remote_src: /usr/local/src/handbook/build
      dest: /srv/handbook
      delete: true
