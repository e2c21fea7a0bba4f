tasks:
  - name: Settings
    when: ansible_os_family == 'Debian'
    file:
      dest: /opt/sign/settings.py
      content_template: settings.py.j2
      mode: u=rw,g=r,o=r
  - name: Compile
    on_change: Settings
    shell:
      cmd: python3
      args: [-m, py_compile, /opt/sign/settings.py]
