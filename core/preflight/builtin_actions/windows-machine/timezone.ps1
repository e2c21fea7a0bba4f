# Report whether the time zone differs. With an argument, set it.
$ErrorActionPreference = 'Stop'
if ($args) {
    Set-TimeZone -Id $env:ZONE
}
else {
    (Get-TimeZone).Id -ne $env:ZONE
}
