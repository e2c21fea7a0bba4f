status_systems:
  Debian:
    group: www-data
  RedHat:
    group: apache
status_group: "{{ status_systems[ansible_facts['os_family']].group }}"
