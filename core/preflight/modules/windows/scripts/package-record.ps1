# Write or remove the records of a product's installers.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: flush
# include: installers

foreach ($record in $Params.records) {
    Set-InstallerRecord $record.name $record.sha256
}
Save-MachineHive 'SOFTWARE'
