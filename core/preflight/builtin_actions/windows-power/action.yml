name: preflight/windows-power
description: Disables sleep and screen blanking with a power plan, and turns off the screen saver.

inputs:
  user: {type: string, default: "", description: "the account to configure; defaults to the account that runs the task"}
  plan_name: {type: string, default: Preflight Exhibit, description: the plan's name}
  plan_base: {type: string, default: balanced, description: the existing plan from which the new plan is copied}
  activate_plan: {type: bool, default: true, description: make this plan the active plan}
  display_timeout_ac: {type: int, default: 0, description: "minutes until the display turns off on mains power; 0 for never"}
  display_timeout_dc: {type: int, default: 0, description: "minutes until the display turns off on battery; 0 for never"}
  sleep_timeout_ac: {type: int, default: 0, description: "minutes until the machine sleeps on mains power; 0 for never"}
  sleep_timeout_dc: {type: int, default: 0, description: "minutes until the machine sleeps on battery; 0 for never"}
  disable_screensaver: {type: bool, default: true, description: "disable the screen saver"}
  disable_hibernation: {type: bool, default: false, description: "disable hibernation and delete hiberfil.sys"}
  disable_fast_startup: {type: bool, default: true, description: "disable Fast Startup, because Wake-on-LAN and startup tasks do not work with it"}
  keep_usb_awake: {type: bool, description: "never suspend idle USB devices, such as a touch screen; if unset, nothing changes"}
  keep_network_awake: {type: bool, description: "switch off the power saving of network adapters; if unset, nothing changes"}
  power_button: {type: string, default: unchanged, choices: [unchanged, nothing, sleep, hibernate, shut_down], description: "what a short press of the power button does: nothing, sleep, hibernate, shut_down or unchanged"}

tasks:
  # powercfg refuses a setting that this Windows does not have.
  - name: Look for the power saving of Wi-Fi
    when: "{{ keep_network_awake is not none }}"
    read_only: true
    register: wifi
    powershell: {file: wifi.ps1}

  - name: Set up the power plan
    power_plan:
      name: "{{ plan_name }}"
      base: "{{ plan_base }}"
      activate: "{{ activate_plan }}"
      settings:
        - subgroup: SUB_VIDEO
          setting: VIDEOIDLE
          ac_value: "{{ display_timeout_ac * 60 }}"
          dc_value: "{{ display_timeout_dc * 60 }}"
        - subgroup: SUB_SLEEP
          setting: STANDBYIDLE
          ac_value: "{{ sleep_timeout_ac * 60 }}"
          dc_value: "{{ sleep_timeout_dc * 60 }}"
        # The hidden timeout that applies instead after a wake by LAN or by a timer.
        - subgroup: SUB_SLEEP
          setting: 7bc4a2f9-d8fc-4469-b07b-33eb785aaca0
          ac_value: "{{ sleep_timeout_ac * 60 }}"
          dc_value: "{{ sleep_timeout_dc * 60 }}"
        # The GUIDs and numbers for USB and Wi-Fi come from other people's scripts, not from Microsoft.
        # USB selective suspend. Here and below, a value of none leaves the setting alone.
        - subgroup: 2a737441-1930-4402-8d77-b2bebba308a3
          setting: 48e6b7a6-50f5-4782-a5d4-53bb8f07e226
          ac_value: &usb "{{ none if keep_usb_awake is none else (0 if keep_usb_awake else 1) }}"
          dc_value: *usb
        # The power saving of Wi-Fi: 0 is none, and 2 is medium.
        - subgroup: 19cbb8fa-5279-450e-9fac-8a3d5fedd0c1
          setting: 12bbebe6-58d6-4636-95bb-3217ef867c1a
          ac_value: "{{ none if keep_network_awake is none or wifi.stdout != 'present' else 0 }}"
          dc_value: "{{ none if keep_network_awake is none or wifi.stdout != 'present' else (0 if keep_network_awake else 2) }}"
        # The power button.
        - subgroup: 4f971e89-eebd-4455-a8de-9e59040e7347
          setting: 7648efa3-dd9c-4e3e-b566-50f929386280
          ac_value: &button "{{ {'unchanged': none, 'nothing': 0, 'sleep': 1, 'hibernate': 2, 'shut_down': 3}[power_button] }}"
          dc_value: *button

  - name: Turn Fast Startup off
    when: "{{ disable_fast_startup }}"
    registry:
      path: HKLM:\SYSTEM\CurrentControlSet\Control\Session Manager\Power
      values: {HiberbootEnabled: 0}

  - name: Set the screen saver
    registry:
      path: HKCU:\Control Panel\Desktop
      user: "{{ user }}"
      values: {ScreenSaveActive: "{{ '0' if disable_screensaver else '1' }}"}
      if_denied: warn

  - name: Turn hibernation off
    when: "{{ disable_hibernation }}"
    powershell:
      args: [change]
      file: hibernation.ps1
      check_file: hibernation.ps1

  - name: Set the power saving of network adapters
    when: "{{ keep_network_awake is not none }}"
    powershell:
      env: {STAY_AWAKE: "{{ 'yes' if keep_network_awake else 'no' }}"}
      args: [change]
      file: adapters.ps1
      check_file: adapters.ps1
