# Connect this logon session to a share, without a drive letter and without storing the password, or
# disconnect it. Unlike net use, this keeps the password off command lines.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

$network = New-Object -ComObject WScript.Network
if ($Params.disconnect) {
    $network.RemoveNetworkDrive($Params.share, $true, $false)  # even with open files
    return
}
try {
    $network.MapNetworkDrive('', $Params.share, $false, $Params.user, $Params.password)
}
catch {
    $cause = $_.Exception.GetBaseException()
    Send-PreflightResult @{ code = $cause.HResult -band 0xFFFF; message = $cause.Message }
}
