vars:
  menu:
    title: Café Süd
    dishes:
      - name: Soup of the day
        price: 4.5
        vegan: true
tasks:
  - name: Page
    sync:
      src: menu
      dest: /srv/menu
      delete: true
  - name: Settings
    file:
      dest: /srv/menu/settings.json
      content: "{{ menu | to_nice_json }}"
