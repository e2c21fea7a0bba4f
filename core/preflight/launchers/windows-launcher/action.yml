name: preflight/windows-launcher
description: Installs the launcher for windows-app and windows-browser, which both use this action.

inputs:
  name: {type: string, required: true, description: the app's name}
  username: {type: string, required: true, description: "the account, or Users for whoever logs in"}

tasks:
  - name: Write the launcher
    file: {dest: 'C:\Program Files\Preflight Apps\preflight-app.ps1', src: preflight-app.ps1}

  # This folder is in the PATH even of a desktop that is already signed in.
  - name: Write the command preflight-app
    file:
      dest: C:\Windows\preflight-app.cmd
      content: >-
        @powershell.exe -NoProfile -NonInteractive -ExecutionPolicy Bypass
        -File "C:\Program Files\Preflight Apps\preflight-app.ps1" %*

  # The app's environment may hold secrets.
  - name: Make a folder for the settings
    directory:
      path: 'C:\Program Files\Preflight Apps\{{ name }}'
      access: "{{ {username: 'read', 'Administrators': 'full', 'SYSTEM': 'full'} }}"
      only_access: true

  - name: Make a folder for the log
    directory:
      path: 'C:\Program Files\Preflight Apps\{{ name }}\log'
      access: "{{ {username: 'modify'} }}"

  - name: Start the launcher at sign-in
    scheduled_task:
      path: Preflight
      name: "{{ name }}"
      # Windows Terminal, which needs build 19041, ignores -WindowStyle Hidden.
      execute: >-
        %SystemRoot%\System32\{{ 'conhost.exe' if facts.os.build >= 19041 else 'WindowsPowerShell\\v1.0\\powershell.exe' }}
      arguments: >-
        {{ '--headless %SystemRoot%\\System32\\WindowsPowerShell\\v1.0\\powershell.exe' if facts.os.build >= 19041 else '' }}
        -NoProfile -NonInteractive -ExecutionPolicy Bypass -WindowStyle Hidden
        -File "C:\Program Files\Preflight Apps\preflight-app.ps1" run {{ name }}
      trigger: onlogon
      run_as: "{{ username }}"
      # Restarts the launcher itself. Windows skips a repetition while it is running.
      repeat_every: 1m
