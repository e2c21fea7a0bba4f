inventory:
  vars_dir: .
  groups:
    quiet: {}
  hosts:
    - name: lobby
      transport: local
    - name: gallery-1
      transport: local
      groups: [quiet]
    - name: gallery-2
      transport: local
      groups: [quiet]
