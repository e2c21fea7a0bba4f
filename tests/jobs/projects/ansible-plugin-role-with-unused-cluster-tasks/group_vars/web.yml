site_port: 8080
