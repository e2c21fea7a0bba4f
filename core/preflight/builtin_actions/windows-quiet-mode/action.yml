name: preflight/windows-quiet-mode
description: Suppresses notifications, suggestions and prompts.

inputs:
  user: {type: string, default: "", description: "the account to configure; defaults to the account that runs the task"}
  disable_notifications: {type: bool, default: true, description: "disable notifications"}
  disable_news_and_interests: {type: bool, default: true, description: "hide the news feed in the taskbar of Windows 10"}
  disable_error_reporting: {type: bool, default: true, description: "disable Windows Error Reporting and its crash dialogs"}
  disable_windows_setup_prompt: {type: bool, default: true, description: "suppress prompts to finish setting up Windows"}
  disable_app_restore_on_boot: {type: bool, default: true, description: stop Windows from logging the last user in automatically after an update}
  disable_app_suggestions: {type: bool, default: true, description: "disable suggested and automatically installed apps"}
  disable_system_sounds: {type: bool, description: "silence the sounds for startup, messages, notifications and devices; if unset, nothing changes"}

tasks:
  # Writing the error reporting policy can stall while this service runs.
  - name: Stop error reporting
    when: "{{ disable_error_reporting }}"
    ignore_errors: true
    service: {name: WerSvc, state: disabled}

  - name: Set the policies of the machine
    when: "{{ 'EnableFeeds' not in item.values or facts.os.name != 'Windows 11' }}"  # which has no such feed
    for_each:
      - path: SOFTWARE\Policies\Microsoft\Windows\CurrentVersion\PushNotifications
        wanted: "{{ disable_notifications }}"
        values: {NoToastApplicationNotification: 1, NoCloudApplicationNotification: 1}
      - path: SOFTWARE\Policies\Microsoft\Windows\Windows Feeds
        wanted: "{{ disable_news_and_interests }}"
        values: {EnableFeeds: 0}
      - path: SOFTWARE\Policies\Microsoft\Windows\Windows Error Reporting
        wanted: "{{ disable_error_reporting }}"
        values: {Disabled: 1, DontShowUI: 1}
      - path: SOFTWARE\Policies\Microsoft\Windows\CloudContent
        wanted: "{{ disable_windows_setup_prompt }}"
        values: {DisableWindowsConsumerFeatures: 1, DisableCloudOptimizedContent: 1}
    registry:
      path: HKLM:\{{ item.path }}
      values: "{{ item.values }}"
      ensure: "{{ 'present' if item.wanted else 'unset' }}"
      if_denied: warn

  - name: Set the sign-in after an update
    registry:
      path: HKLM:\SOFTWARE\Microsoft\Windows\CurrentVersion\Policies\System
      values: {DisableAutomaticRestartSignOn: 1}
      ensure: "{{ 'present' if disable_app_restore_on_boot else 'unset' }}"

  - name: Set what the account sees
    for_each:
      - path: Software\Policies\Microsoft\Windows\Explorer
        wanted: "{{ disable_notifications }}"
        values: {DisableNotificationCenter: 1}
      - path: Software\Microsoft\Windows\CurrentVersion\PushNotifications
        wanted: "{{ disable_notifications }}"
        values: {ToastEnabled: 0}
      - path: Software\Microsoft\Windows\CurrentVersion\UserProfileEngagement
        wanted: "{{ disable_windows_setup_prompt }}"
        values: {ScoobeSystemSettingEnabled: 0}
      - path: Software\Microsoft\Windows\CurrentVersion\ContentDeliveryManager
        wanted: "{{ disable_app_suggestions }}"
        values:
          ContentDeliveryAllowed: 0
          FeatureManagementEnabled: 0
          OemPreInstalledAppsEnabled: 0
          PreInstalledAppsEnabled: 0
          PreInstalledAppsEverEnabled: 0
          SilentInstalledAppsEnabled: 0
          SoftLandingEnabled: 0
          SubscribedContentEnabled: 0
          SubscribedContent-310093Enabled: 0
          SubscribedContent-338388Enabled: 0
          SubscribedContent-338389Enabled: 0
          SubscribedContent-338393Enabled: 0
          SystemPaneSuggestionsEnabled: 0
    registry:
      path: HKCU:\{{ item.path }}
      user: "{{ user }}"
      values: "{{ item.values }}"
      ensure: "{{ 'present' if item.wanted else 'unset' }}"
      if_denied: warn

  # Microsoft's policy for this sound ends with Windows 7. These two values are undocumented.
  - name: Set the startup sound
    when: "{{ disable_system_sounds is not none }}"
    for_each:
      - path: Authentication\LogonUI\BootAnimation
        values: {DisableStartupSound: 1}
      - path: EditionOverrides
        values: {UserSetting_DisableStartupSound: 1}
    registry:
      path: HKLM:\SOFTWARE\Microsoft\Windows\CurrentVersion\{{ item.path }}
      values: "{{ item.values }}"
      ensure: "{{ 'present' if disable_system_sounds else 'unset' }}"
      if_denied: warn

  # Windows plays the file that each event names. The name of the sound scheme alone has no effect.
  # The newer events' names and the files come from other people's scripts, not from Microsoft.
  - name: Set the system sounds
    when: "{{ disable_system_sounds is not none }}"
    for_each:
      - {event: .Default, file: '%SystemRoot%\media\Windows Background.wav'}
      - {event: SystemAsterisk, file: '%SystemRoot%\media\Windows Background.wav'}
      - {event: SystemExclamation, file: '%SystemRoot%\media\Windows Background.wav'}
      - {event: SystemNotification, file: '%SystemRoot%\media\Windows Background.wav'}
      - {event: SystemHand, file: '%SystemRoot%\media\Windows Foreground.wav'}
      - {event: Notification.Default, file: '%SystemRoot%\media\Windows Notify System Generic.wav'}
      - {event: DeviceConnect, file: '%SystemRoot%\media\Windows Hardware Insert.wav'}
      - {event: DeviceDisconnect, file: '%SystemRoot%\media\Windows Hardware Remove.wav'}
      - {event: DeviceFail, file: '%SystemRoot%\media\Windows Hardware Fail.wav'}
      - {event: WindowsUAC, file: '%SystemRoot%\media\Windows User Account Control.wav'}
    registry:
      path: HKCU:\AppEvents\Schemes\Apps\.Default\{{ item.event }}\.Current
      user: "{{ user }}"
      values:
        - name: (Default)
          type: expand_string
          data: "{{ '' if disable_system_sounds else item.file }}"
      if_denied: warn
