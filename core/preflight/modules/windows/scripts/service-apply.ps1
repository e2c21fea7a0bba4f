# Create or configure a service, start, restart or stop it, or remove it.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: flush

function Find-Service {
    Get-Service -ErrorAction SilentlyContinue | Where-Object { $_.Name -eq $Params.name }
}

if ($Params.create) {
    (Get-NativeApi).NewService($Params.name, $Params.command, $Params.display_name, $Params.account)
}
elseif ($Params.command -or $Params.display_name -or $Params.account) {
    (Get-NativeApi).ConfigureService($Params.name, $Params.command, $Params.display_name, $Params.account)
}
$service = Find-Service
if ($Params.startup) {
    $service | Set-Service -StartupType $Params.startup
}
if ($Params.state -eq 'Running') {
    $service | Start-Service
}
elseif ($Params.state -eq 'Restarted') {
    $service | Restart-Service -Force
}
elseif ($Params.state -eq 'Stopped') {
    $service | Stop-Service -Force
}
$restart = $false
if ($Params.absent) {
    (Get-NativeApi).RemoveService($Params.name)
    # Windows deletes a service when the last handle to it is closed, at the latest on restart.
    for ($attempt = 0; $attempt -lt 5 -and (Find-Service); $attempt++) {
        Start-Sleep -Milliseconds 200
    }
    $restart = [bool](Find-Service)
}
Save-MachineHive 'SYSTEM'
Send-PreflightResult @{ restart = $restart }
