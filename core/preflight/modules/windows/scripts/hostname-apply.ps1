# Rename the computer, with effect from the next restart.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: flush

Rename-Computer -NewName $Params.name -Force -WarningAction SilentlyContinue
Save-MachineHive 'SYSTEM'
Send-PreflightResult @{ restart = $true }
