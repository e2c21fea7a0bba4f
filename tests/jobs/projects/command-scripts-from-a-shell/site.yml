vars:
  out: /tmp/{{ target.name }}
tasks:
  - directory: {path: "{{ out }}/bin"}
  - file:
      dest: "{{ out }}/bin/tool"
      mode: "0755"
      content: "#!/bin/sh\necho \"$1\" >{{ out }}/$1\n"
  - name: Stop a recorder as Ctrl-C does
    shell:
      script: |
        #!/bin/bash
        sh -c 'trap "echo saved >{{ out }}/recording; exit" INT; kill -INT $$'
      creates: "{{ out }}/recording"
  - name: Run a tool with only its own folder on the PATH
    shell:
      cmd: tool
      args: [own-path]
      env: {PATH: "{{ out }}/bin"}
      creates: "{{ out }}/own-path"
  - name: Extend the PATH in the first line
    shell:
      script: |
        #!/usr/bin/env -S PATH={{ out }}/bin:${PATH} bash -u
        tool first-line
      creates: "{{ out }}/first-line"
  - name: Start again under a lock
    shell:
      script: |
        #!/bin/sh
        [ "$LOCKED" ] || exec env LOCKED=yes flock {{ out }}/lock "$0"
        {{ out }}/bin/tool locked
      creates: "{{ out }}/locked"
  - file: {dest: "{{ out }}/settings.py", content: "NAME = 'imported'\n"}
  - name: Import a module from the working folder
    shell:
      script: |
        #!/usr/bin/env python3
        import settings
        open(settings.NAME, "w").write(settings.NAME)
      working_dir: "{{ out }}"
      env: {PYTHONPATH: .}
      creates: imported
