targets: windows

tasks:
  - name: Tool
    file: {dest: '{{ folder }}\preflight-trial-tool.cmd', content: "@exit 0"}
  - name: Extend the Path as an installer does
    powershell:
      env: {FOLDER: "{{ folder }}"}
      stop_on_error: true
      script: |
        $name = 'SYSTEM\CurrentControlSet\Control\Session Manager\Environment'
        $key = [Microsoft.Win32.Registry]::LocalMachine.OpenSubKey($name, $true)
        $path = $key.GetValue('Path', '', 'DoNotExpandEnvironmentNames')
        $key.SetValue('Path', "$path;$env:FOLDER", 'ExpandString')
  - name: The next task finds the tool
    shell: {cmd: preflight-trial-tool.cmd}
  - name: Restore the Path
    environment: {name: Path, remove: "{{ folder }}"}
  - name: The tool is no longer found
    powershell: {script: "if (Get-Command preflight-trial-tool.cmd -ErrorAction Ignore) { exit 1 }"}
