dependencies:
  - {role: folders, folder: /opt/pages}
