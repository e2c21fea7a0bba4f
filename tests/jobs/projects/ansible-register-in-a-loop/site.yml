tasks:
  - name: Create the new folder
    directory:
      path: /etc/exhibit
  - name: Look for old files
    for_each:
      - /etc/player.conf
      - /etc/screen.conf
    stat:
      path: "{{ item }}"
    register: old_files
  - name: Move the old files
    for_each: "{{ old_files.results }}"
    when: item.stat.exists
    shell:
      script: mv {{ item.item }} /etc/exhibit/{{ item.item | basename }}
  - name: Report
    debug:
      msg: "Moved {{ old_files.results | selectattr('stat.exists') | list | length }} files"
