monitor_defaults:
  log:
    level: info
    size: 10
monitor_overrides: {}
monitor_settings: "{{ monitor_defaults | combine(monitor_overrides, recursive=True) }}"
monitor_url: https://metrics.example.org:8443/push
monitor_site: City Museum
monitor_tls: yes
monitor_ports: [[443, 80], [22, 80]]
monitor_hosts:
  - name: lobby
  - name: cafe
    port: 9200
  - name: store
    disabled: yes
