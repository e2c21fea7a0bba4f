app_port: "90{{ inventory_hostname[-2:] }}"
