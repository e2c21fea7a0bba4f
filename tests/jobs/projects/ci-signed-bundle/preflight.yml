inventory:
  hosts:
    - name: controller
      transport: local
