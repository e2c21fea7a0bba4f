# The Unified Write Filter. State "write_filter": {enabled, protected, denied, excluded}.
# Source: Microsoft's WMI provider reference for UWF_Volume.

$StandInCimClasses.UWF_Filter = {
    if ((Get-StandInState write_filter).denied) { throw 'access denied' }
    @{ CurrentEnabled = [bool](Get-StandInState write_filter).enabled }
}
$StandInCimClasses.UWF_Volume = {
    @{ CurrentSession = $true; DriveLetter = 'C:'; Protected = [bool](Get-StandInState write_filter).protected }
}

function Invoke-CimMethod($InputObject, [string]$MethodName) {
    if ($MethodName -ne 'GetExclusions') { throw "no stand-in for $MethodName" }
    $files = foreach ($name in (Get-StandInState write_filter).excluded) { @{ FileName = $name } }
    @{ ReturnValue = 0; ExcludedFiles = $files }
}
