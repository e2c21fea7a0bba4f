vars:
  configs:
    - {name: player, wanted: true}
    - {name: sign, wanted: true}
    - {name: printer, wanted: false}
tasks:
  - name: Write the configuration files
    for_each: "{{ configs }}"
    when: item.wanted
    file:
      content_template: templates/{{ item.name }}.j2
      dest: /etc/exhibit/{{ item.name }}.conf
  - name: Write the settings of this model
    file:
      content_template: templates/{{ model }}.j2
      dest: /etc/exhibit/model.conf
  - name: Write the settings of this system
    file:
      content_template: templates/{{ facts.os.family }}.j2
      dest: /etc/exhibit/system.conf
