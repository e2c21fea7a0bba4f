# Run powercfg once for each argument list, in order.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: flush
# include: native

foreach ($arguments in $Params.commands) {
    $null = Invoke-Native 'powercfg.exe' $arguments
}
Save-MachineHive 'SYSTEM'
