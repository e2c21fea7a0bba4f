name: preflight/windows-update-lockdown
description: Disables automatic updates from Windows Update and the Store.

inputs:
  disable_windows_update: {type: bool, default: true, description: "disable automatic updates by policy; to allow updates, set both this input and disable_windows_update_service to false"}
  disable_windows_update_service: {type: bool, default: true, description: "stop and disable the Windows Update services, even if disable_windows_update is false"}
  disable_update_auto_reboot: {type: bool, default: true, description: "don't restart for updates while a user is logged in; applies only if a policy schedules updates (AUOptions is 4)"}
  disable_store_auto_download: {type: bool, default: true, description: "disable automatic updates of Store apps"}

tasks:
  - name: Set the policy for updates
    for_each:
      - {name: NoAutoUpdate, wanted: "{{ disable_windows_update }}"}
      - {name: NoAutoRebootWithLoggedOnUsers, wanted: "{{ disable_update_auto_reboot }}"}
    registry:
      path: HKLM:\SOFTWARE\Policies\Microsoft\Windows\WindowsUpdate\AU
      values: [{name: "{{ item.name }}", data: 1}]
      ensure: "{{ 'present' if item.wanted else 'unset' }}"

  # This service re-enables the others, and can only be configured through the registry.
  - name: Set the service that repairs Windows Update
    registry:
      path: HKLM:\SYSTEM\CurrentControlSet\Services\WaaSMedicSvc
      values: {Start: "{{ 4 if disable_windows_update_service else 3 }}"}

  - name: Stop Windows Update
    when: "{{ disable_windows_update_service }}"
    for_each: [wuauserv, UsoSvc]
    service: {name: "{{ item }}", state: disabled}

  - name: Let Windows Update start
    when: "{{ not disable_windows_update_service }}"
    for_each: [{name: wuauserv, startup: manual}, {name: UsoSvc, startup: automatic}]
    service: {name: "{{ item.name }}", startup_type: "{{ item.startup }}"}

  - name: Set the policy for Store apps
    registry:
      path: HKLM:\SOFTWARE\Policies\Microsoft\WindowsStore
      values: {AutoDownload: 2}
      ensure: "{{ 'present' if disable_store_auto_download else 'unset' }}"
