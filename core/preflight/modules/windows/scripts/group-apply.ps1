# Create or remove a local group.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: flush

if ($Params.absent) {
    Remove-LocalGroup -SID $Params.sid
}
else {
    $null = New-LocalGroup -Name $Params.name
}
Save-MachineHive 'SAM'
