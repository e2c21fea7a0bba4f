vars:
  app_dir: /opt/counter
  venv: "{{ app_dir }}/venv"
tasks:
  - name: Code
    sync:
      src: counter
      dest: "{{ app_dir }}/src"
      delete: true
      exclude:
        - __pycache__/
  - name: Virtual environment
    shell:
      cmd: python3
      args: [-m, venv, --without-pip, "{{ venv }}"]
      creates: "{{ venv }}/bin/python"
  - name: Command
    file:
      dest: /usr/local/bin/counter
      mode: "0755"
      content: |
        #!/bin/sh
        exec {{ venv }}/bin/python {{ app_dir }}/src/main.py "$@"
