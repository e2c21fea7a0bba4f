site_title: Untitled
site_port: 80
site_clustered: false
