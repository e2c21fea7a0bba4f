project: museum
secrets:
  identity: ~/.config/preflight/key.txt
  recipients: [age15fptkv40m2mqxyqn4t8pmzwhdsu97qfxpp9k730ph4zw529lxpdq94lu3z]
  entries:
    login: {file: secrets/login.age}
