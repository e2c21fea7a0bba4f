# Report whether the computer name differs. With an argument, rename the computer.
$ErrorActionPreference = 'Stop'
if ($args) {
    Rename-Computer -NewName $env:NEW_NAME -Force -WarningAction SilentlyContinue
}
else {
    # This is the name that applies after the next restart. ComputerName is cut to 15 characters.
    $path = 'HKLM:\SYSTEM\CurrentControlSet\Services\Tcpip\Parameters'
    (Get-ItemProperty -LiteralPath $path).'NV Hostname' -ne $env:NEW_NAME
}
