tasks:
  - name: Remove the logs
    file: {dest: "/srv/app/{{ item }}", ensure: absent}
    for_each: [a.log, b.log]
  - name: Remove the temporary files
    shell: {script: rm -f /srv/app/*.tmp, unless: [sh, -c, "! ls /srv/app/*.tmp"]}
  - name: Unpack the data
    shell: {script: touch /srv/app/1.dat, unless: [sh, -c, "ls /srv/app/*.dat || exit 1"]}
