all:
  vars:
    ansible_connection: local
  children:
    balancers:
      hosts:
        front:
    apps:
      hosts:
        app[01:03]:
