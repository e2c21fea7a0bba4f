name: preflight/windows-shell
description: Removes clutter from the desktop, the taskbar and Explorer.

inputs:
  user: {type: string, default: "", description: "the account to configure; defaults to the account that runs the task"}
  clear_desktop_background: {type: bool, default: true, description: "replace the wallpaper with solid black"}
  clear_desktop_shortcuts: {type: bool, default: true, description: "remove desktop shortcuts and hide system icons"}
  taskbar_auto_hide: {type: bool, default: false, description: "hide the taskbar automatically"}
  theme_mode: {type: string, default: unchanged, description: "light, dark or unchanged"}
  transparency_effects: {type: bool, default: true, description: enable transparency for windows and the taskbar}
  hide_recycle_bin: {type: bool, default: true, description: "hide the Recycle Bin"}
  hide_spotlight_desktop_icon: {type: bool, default: true, description: "hide the Windows Spotlight icon"}
  show_hidden_files: {type: bool, default: true, description: "show hidden files in Explorer"}
  show_file_extensions: {type: bool, default: true, description: "show file extensions in Explorer"}
  show_empty_drives: {type: bool, default: true, description: "show empty drives in Explorer"}
  show_sync_provider_notifications: {type: bool, default: false, description: "show sync provider notifications in Explorer"}
  show_item_check_boxes: {type: bool, default: false, description: "show item check boxes in Explorer"}
  launch_to_this_pc: {type: bool, default: true, description: open Explorer at This PC}
  hide_this_pc_folders: {type: bool, default: true, description: "hide the music, photo and video folders under This PC"}
  disable_network_folder_thumbnails: {type: bool, default: true, description: "show icons instead of thumbnails in network folders"}
  aero_shake: {type: bool, default: false, description: let shaking a window minimize all other windows}
  taskbar_allow_resize: {type: bool, default: true, description: let the taskbar be resized}
  taskbar_on_all_displays: {type: bool, default: false, description: "show the taskbar on every display"}
  taskbar_allow_multimon: {type: bool, default: true, description: allow more than one taskbar}
  show_store_apps_on_taskbar: {type: bool, default: false, description: "show Store apps on the taskbar"}
  clear_start_pins: {type: bool, default: false, description: "replace the Start menu pins with start_pins_json"}
  start_pins_json: {type: string, default: '{"pinnedList":[]}', description: "the Start menu pins as JSON; none by default"}

tasks:
  - name: Clear the background
    when: "{{ clear_desktop_background }}"
    for_each:
      - path: Desktop
        values: {Wallpaper: "", WallpaperStyle: "0", TileWallpaper: "0"}
      - path: Colors
        values: {Background: 0 0 0}
    registry: {path: 'HKCU:\Control Panel\{{ item.path }}', user: "{{ user }}", values: "{{ item.values }}", if_denied: warn}

  - name: Choose light or dark
    when: "{{ theme_mode != 'unchanged' }}"
    registry:
      path: HKCU:\Software\Microsoft\Windows\CurrentVersion\Themes\Personalize
      user: "{{ user }}"
      values:
        AppsUseLightTheme: "{{ theme_mode == 'light' }}"
        SystemUsesLightTheme: "{{ theme_mode == 'light' }}"
      if_denied: warn

  - name: Set desktop, taskbar and Explorer
    for_each:
      - path: Themes\Personalize
        values: {EnableTransparency: "{{ transparency_effects }}"}
      - path: Explorer\Advanced
        values:
          AutoCheckSelect: "{{ show_item_check_boxes }}"
          DisallowShaking: "{{ not aero_shake }}"
          Hidden: "{{ 1 if show_hidden_files else 2 }}"
          HideDrivesWithNoMedia: "{{ not show_empty_drives }}"
          HideFileExt: "{{ not show_file_extensions }}"
          LaunchTo: "{{ 1 if launch_to_this_pc else 2 }}"
          MMTaskbarEnabled: "{{ taskbar_on_all_displays }}"
          ShowSyncProviderNotifications: "{{ show_sync_provider_notifications }}"
          StoreAppsOnTaskbar: "{{ show_store_apps_on_taskbar }}"
          TaskbarSizeMove: "{{ taskbar_allow_resize }}"
    registry:
      path: HKCU:\Software\Microsoft\Windows\CurrentVersion\{{ item.path }}
      user: "{{ user }}"
      values: "{{ item.values }}"
      if_denied: warn

  - name: Set the policies of Explorer
    for_each:
      - path: Microsoft\Windows\CurrentVersion\Policies\Explorer
        wanted: "{{ disable_network_folder_thumbnails }}"
        values: {DisableThumbnailsOnNetworkFolders: 1}
      - path: Policies\Microsoft\Windows\Explorer
        wanted: "{{ not taskbar_allow_multimon }}"
        values: {TaskbarNoMultimon: 1}
    registry:
      path: HKCU:\Software\{{ item.path }}
      user: "{{ user }}"
      values: "{{ item.values }}"
      ensure: "{{ 'present' if item.wanted else 'unset' }}"
      if_denied: warn

  # An account that has never signed in lacks this value, and its taskbar is visible.
  - name: Hide or show the taskbar
    ignore_errors: true
    registry:
      path: HKCU:\Software\Microsoft\Windows\CurrentVersion\Explorer\StuckRects3
      user: "{{ user }}"
      values:
        - name: Settings
          patch: [{offset: 8, data: "{{ 3 if taskbar_auto_hide else 2 }}"}]
      if_denied: warn

  - name: Hide the recycle bin and what explains the picture
    for_each:
      - {key: NewStartPanel, icon: "{645FF040-5081-101B-9F08-00AA002F954E}", wanted: "{{ hide_recycle_bin }}"}
      - {key: ClassicStartMenu, icon: "{645FF040-5081-101B-9F08-00AA002F954E}", wanted: "{{ hide_recycle_bin }}"}
      - {key: NewStartPanel, icon: "{2CC5CA98-6485-489A-920E-B3E88A6CCCE3}", wanted: "{{ hide_spotlight_desktop_icon }}"}
      - {key: ClassicStartMenu, icon: "{2CC5CA98-6485-489A-920E-B3E88A6CCCE3}", wanted: "{{ hide_spotlight_desktop_icon }}"}
    registry:
      path: HKCU:\Software\Microsoft\Windows\CurrentVersion\Explorer\HideDesktopIcons\{{ item.key }}
      user: "{{ user }}"
      values: [{name: "{{ item.icon }}", data: 1}]
      ensure: "{{ 'present' if item.wanted else 'unset' }}"
      if_denied: warn

  - name: Hide computer, network and control panel
    when: "{{ clear_desktop_shortcuts }}"
    for_each: [NewStartPanel, ClassicStartMenu]
    registry:
      path: HKCU:\Software\Microsoft\Windows\CurrentVersion\Explorer\HideDesktopIcons\{{ item }}
      user: "{{ user }}"
      values:
        "{20D04FE0-3AEA-1069-A2D8-08002B30309D}": 1
        "{F02C1A0D-BE21-4350-88B0-7367FC96EF3C}": 1
        "{5399E694-6CE5-4D6C-8FCE-1D8870FDCBA0}": 1
      if_denied: warn

  - name: Remove shortcuts from the desktop
    when: "{{ clear_desktop_shortcuts }}"
    ignore_errors: true
    powershell:
      env: {WHO: "{{ user }}"}
      args: [remove]
      file: shortcuts.ps1
      check_file: shortcuts.ps1

  - name: Hide folders under This PC
    when: "{{ hide_this_pc_folders }}"
    for_each:
      - "{0DB7E03F-FC29-4DC6-9020-FF41B59E513A}"
      - "{1CF1260C-4DD0-4EBB-811F-33C572699FDE}"
      - "{24AD3AD4-A569-4530-98E1-AB02F9417AA8}"
      - "{3ADD1653-EB32-4CB0-BBD7-DFA0ABB5ACCA}"
      - "{3DFDF296-DBEC-4FB4-81D1-6A3438BCF4DE}"
      - "{A0953C92-50DC-43BF-BE83-3742FED03C9C}"
      - "{F86FA3AB-70D2-4FC7-9C99-FCBF05467F3A}"
    registry:
      path: HKLM:\SOFTWARE\Microsoft\Windows\CurrentVersion\Explorer\MyComputer\NameSpace\{{ item }}
      ensure: absent
      if_denied: warn

  - name: Write the list of Start pins
    when: "{{ clear_start_pins }}"
    file:
      dest: C:\ProgramData\preflight-start-pins-{{ user | replace('\\', '-') }}.json
      content: "{{ start_pins_json }}"

  - name: Pin to Start
    when: "{{ clear_start_pins }}"
    registry:
      path: HKCU:\Software\Policies\Microsoft\Windows\Explorer
      user: "{{ user }}"
      values:
        - {name: ConfigureStartPins, type: dword, data: 1}
        - name: ConfigureStartPinsJSON
          type: expand_string
          data: C:\ProgramData\preflight-start-pins-{{ user | replace('\\', '-') }}.json
      if_denied: warn
