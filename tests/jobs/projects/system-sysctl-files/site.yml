vars:
  kernel_settings:
    net.ipv4.tcp_syncookies: 1
    net.ipv4.conf.all.accept_redirects: 0
    net.ipv4.ip_local_port_range: 20000 60000
tasks:
  - name: Network settings
    file:
      dest: /etc/sysctl.d/60-network.conf
      content: |
        {% for name, value in kernel_settings.items() %}
        {{ name }} = {{ value }}
        {% endfor %}
  - name: Forward packets
    file_line:
      path: /etc/sysctl.conf
      like: net.ipv4.ip_forward=*
      line: net.ipv4.ip_forward=1
