tasks:
  - name: Create the account
    user:
      name: "{{ common_user }}"
      home: "{{ common_home }}"
