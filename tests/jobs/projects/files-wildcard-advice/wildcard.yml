tasks:
  - name: Remove the logs
    file: {dest: /srv/app/*.log, ensure: absent}
  - name: Remove the temporary files
    shell: {cmd: rm, args: [-f, /srv/app/*.tmp]}
  - name: Unpack the data
    shell: {script: touch /srv/app/1.dat, creates: /srv/app/*.dat}
