import:
  - ../shared/web.yml
