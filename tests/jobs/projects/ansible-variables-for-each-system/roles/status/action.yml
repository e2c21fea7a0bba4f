tasks:
  - name: Check the system
    assert:
      that:
        - ansible_os_family in status_systems
        - ansible_distribution_major_version | int >= 8
        - ansible_memtotal_mb > 128
      fail_msg: This system is not supported
  - uses: status/debian
    when: ansible_os_family == 'Debian'
  - uses: status/redhat
    when: ansible_os_family == 'RedHat'
  - name: Write the status
    file:
      dest: /var/www/status.txt
      group: "{{ status_group }}"
      content: "{{ ansible_distribution }} {{ ansible_distribution_major_version }} on {{ ansible_architecture }}\n"
