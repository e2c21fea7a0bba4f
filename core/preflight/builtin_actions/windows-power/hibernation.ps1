# Report whether hibernation is enabled. With an argument, disable it.
if ($args) {
    powercfg.exe /hibernate off
}
else {
    $path = 'HKLM:\SYSTEM\CurrentControlSet\Control\Power'
    (Get-ItemProperty -LiteralPath $path).HibernateEnabled -ne 0
}
