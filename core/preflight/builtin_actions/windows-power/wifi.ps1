# Report whether this Windows has the setting for the power saving of Wi-Fi.
$settings = 'HKLM:\SYSTEM\CurrentControlSet\Control\Power\PowerSettings'
if (Test-Path -LiteralPath "$settings\19cbb8fa-5279-450e-9fac-8a3d5fedd0c1\12bbebe6-58d6-4636-95bb-3217ef867c1a") {
    'present'
}
else {
    'absent'
}
