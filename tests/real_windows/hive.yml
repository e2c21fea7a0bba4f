targets: windows

tasks:
  - name: Load the hive in its turn
    registry: {path: 'HKCU:\Software\PreflightTrial', user: kiosk, ensure: absent}
  - name: Fail
    powershell: {script: exit 3}
  - name: Never run
    for_each: [a, b, c, d, e]
    registry: {path: 'HKCU:\Software\PreflightTrial\{{ item }}', user: kiosk, values: {Enabled: 1}}
