name: preflight/windows-input
description: Configures touch, gestures and text size for a public screen.

inputs:
  user: {type: string, default: "", description: "the account to configure; defaults to the account that runs the task"}
  disable_edge_gestures: {type: bool, default: true, description: "disable swipes from the screen edge"}
  disable_touch_feedback: {type: bool, default: true, description: "hide the visual feedback for touches"}
  disable_touch_gestures: {type: bool, default: true, description: "disable system gestures and press-and-hold for right click"}
  text_scale_percent: {type: int, default: 100, description: "the text size in percent, 100 to 225"}
  disable_accessibility_shortcuts: {type: bool, default: true, description: "disable accessibility shortcuts, such as pressing Shift five times"}
  disable_windows_key: {type: bool, description: "block both Windows keys for all accounts, from the next restart; if unset, nothing changes"}

tasks:
  - name: Set the policy for edges
    registry:
      path: HKLM:\SOFTWARE\Policies\Microsoft\Windows\EdgeUI
      values: {AllowEdgeSwipe: 0}
      ensure: "{{ 'present' if disable_edge_gestures else 'unset' }}"

  # A visitor could leave the exhibit with a gesture, so only what is shown may be denied.
  - name: Set gestures and what they show
    for_each:
      - path: Control Panel\Desktop
        wanted: "{{ disable_touch_gestures }}"
        values: {TouchGestureSetting: 0}
      - path: Control Panel\Cursors
        wanted: "{{ disable_touch_feedback }}"
        values: {ContactVisualization: 0, GestureVisualization: 0}
        if_denied: warn
      - path: Software\Microsoft\Wisp\Touch
        wanted: "{{ disable_touch_gestures }}"
        values: {TouchMode_hold: 0}
      - path: Software\Microsoft\Wisp\Pen\SysEventParameters
        wanted: "{{ disable_touch_gestures }}"
        values: {HoldMode: 3}
      - path: Software\Microsoft\Accessibility
        wanted: true
        values: {TextScaleFactor: "{{ text_scale_percent }}"}
        if_denied: warn
    registry:
      path: HKCU:\{{ item.path }}
      user: "{{ user }}"
      values: "{{ item.values }}"
      ensure: "{{ 'present' if item.wanted else 'unset' }}"
      if_denied: "{{ item.if_denied | default('fail') }}"

  # The two values of each item differ in the flag that enables the shortcut.
  - name: Set the shortcuts for accessibility
    for_each:
      - {key: StickyKeys, "on": "510", "off": "506"}
      - {key: Keyboard Response, "on": "126", "off": "122"}
      - {key: ToggleKeys, "on": "62", "off": "58"}
    registry:
      path: HKCU:\Control Panel\Accessibility\{{ item.key }}
      user: "{{ user }}"
      values:
        - {name: Flags, type: string, data: "{{ item.off if disable_accessibility_shortcuts else item.on }}"}

  # A header of 8 bytes, the number of entries, two that map E05B and E05C to no key, and an empty one.
  - name: Set the Windows keys
    when: "{{ disable_windows_key is not none }}"
    registry:
      path: HKLM:\SYSTEM\CurrentControlSet\Control\Keyboard Layout
      values:
        Scancode Map: [0, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 91, 224, 0, 0, 92, 224, 0, 0, 0, 0]
      ensure: "{{ 'present' if disable_windows_key else 'unset' }}"
