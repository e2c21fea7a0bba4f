name: preflight/windows-machine
description: Sets the computer name, the time zone and other machine-wide settings.

inputs:
  computer_name: {type: string, default: "", description: "the computer name, which takes effect at the next restart"}
  timezone: {type: string, default: "", description: "a time zone as Windows names it, such as W. Europe Standard Time"}
  enable_long_paths: {type: bool, default: true, description: let programs use paths of more than 260 characters}
  ps1_execution_policy: {type: string, default: RemoteSigned, description: "the PowerShell execution policy"}
  disable_new_network_prompt: {type: bool, default: true, description: "suppress the network location prompt"}
  disable_startup_repair: {type: bool, description: "start normally after a power cut, without Startup Repair; if unset, nothing changes"}

tasks:
  - name: Name the machine
    when: "{{ computer_name != '' }}"
    powershell:
      env: {NEW_NAME: "{{ computer_name }}"}
      args: [change]
      file: name.ps1
      check_file: name.ps1

  - name: Set the time zone
    when: "{{ timezone != '' }}"
    powershell:
      env: {ZONE: "{{ timezone }}"}
      args: [change]
      file: timezone.ps1
      check_file: timezone.ps1

  - name: Allow long paths
    registry:
      path: HKLM:\SYSTEM\CurrentControlSet\Control\FileSystem
      values: {LongPathsEnabled: "{{ enable_long_paths }}"}

  - name: Say which PowerShell scripts may run
    when: "{{ ps1_execution_policy != '' }}"
    registry:
      path: HKLM:\SOFTWARE\Microsoft\PowerShell\1\ShellIds\Microsoft.PowerShell
      values: {ExecutionPolicy: "{{ ps1_execution_policy }}"}

  - name: Don't ask about new networks
    registry:
      path: HKLM:\SYSTEM\CurrentControlSet\Control\Network\NewNetworkWindowOff
      ensure: "{{ 'present' if disable_new_network_prompt else 'absent' }}"
      if_denied: warn

  - name: Skip Startup Repair after a power cut
    when: "{{ disable_startup_repair is true }}"
    powershell: &startup_repair
      env: {SKIP_REPAIR: "{{ 'yes' if disable_startup_repair else 'no' }}"}
      args: [change]
      file: startup-repair.ps1
      check_file: startup-repair.ps1

  - name: Bring Startup Repair back
    when: "{{ disable_startup_repair is false }}"
    powershell: *startup_repair
