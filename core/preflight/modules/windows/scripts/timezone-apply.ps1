# Set the time zone.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: flush

Set-TimeZone -Id $Params.id
Save-MachineHive 'SYSTEM'
