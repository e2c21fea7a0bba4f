tasks:
  - name: A site that was built under umask 027
    sync: {src: site, dest: /srv/site}
  - name: Tools that were unpacked under umask 077
    sync: {src: tools, dest: /srv/tools, mode: "u=rwX,go=rX"}
