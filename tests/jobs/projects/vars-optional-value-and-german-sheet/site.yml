vars:
  proxy: #optional
  colour: #ff0000
tasks:
  - name: Write the settings
    file:
      dest: /etc/player-{{ target.name }}.conf
      content: "{{ colour }} {{ proxy or 'direct' }} {{ 'mute' if ton == 'nein' else 'loud' }}"
  - name: Set the proxy
    when: proxy
    file:
      dest: /etc/player-proxy.conf
      content: "{{ proxy }}"
