vars:
  proxy: #optional
  colour: #ff0000
  title: “Starry Night”
tasks:
  - name: Write the label
    file: {dest: "/etc/label-{{ target.name }}", content: "{{ title }}"}
  - name: Write the settings
    file:
      dest: /etc/player-{{ target.name }}.conf
      content: "{{ colour }} {{ proxy or 'direct' }} {{ 'mute' if ton == 'nein' else 'loud' }}"
  - name: Set the proxy
    when: proxy
    file:
      dest: /etc/player-proxy.conf
      content: "{{ proxy }}"
