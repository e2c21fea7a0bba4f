# List the volumes that the Unified Write Filter protects until the next boot. With
# `exclusions`, also list the paths that it excludes, and the temporary folder.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'

$options = @{ Namespace = 'root\standardcimv2\embedded'; OperationTimeoutSec = 20 }
$volumes = @()
$kept = @($env:TEMP | Where-Object { $_ })
if ((Get-CimInstance -ClassName UWF_Filter @options).CurrentEnabled) {
    $volumes = @(foreach ($volume in (Get-CimInstance -ClassName UWF_Volume @options)) {
        if ($volume.CurrentSession -and $volume.Protected) {
            $volume.DriveLetter, $volume.VolumeName | Where-Object { $_ } | Select-Object -First 1
            if ($Params.PSObject.Properties['exclusions']) {
                $result = Invoke-CimMethod -InputObject $volume -MethodName GetExclusions
                if ($result.ReturnValue) { throw "GetExclusions returned $($result.ReturnValue)" }
                foreach ($file in $result.ExcludedFiles) { $kept += "$($volume.DriveLetter)\$($file.FileName)" }
            }
        }
    })
}
Send-PreflightResult @{ volumes = $volumes -join ', '; kept = $kept -join "`n" }
