become: true
tasks:
  - name: Editor
    system_package: {packages: [editor]}
