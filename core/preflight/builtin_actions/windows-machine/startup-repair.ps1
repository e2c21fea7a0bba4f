# Report whether the boot options differ from what SKIP_REPAIR asks for. With an argument, set them.
# They are read through WMI, because bcdedit prints Yes and No in the system language.
$ErrorActionPreference = 'Stop'
$currentEntry = '{fa926493-6f1c-4193-a414-58f0b2456d1e}'
$bootStatusPolicy = 0x250000E0
$ignoreAllFailures = 1
$recoveryEnabled = 0x16000009

function Invoke-BootMethod([hashtable]$Call) {
    $result = Invoke-CimMethod @Call
    if (-not $result.ReturnValue) {
        throw "cannot read the boot options: $($Call.MethodName) has failed"
    }
    $result
}

# Return an option of a boot entry, or nothing if it is not set.
function Get-BootOption($Entry, [uint32]$Type) {
    $types = (Invoke-BootMethod @{ InputObject = $Entry; MethodName = 'EnumerateElementTypes' }).Types
    if ($types -contains $Type) {
        (Invoke-BootMethod @{ InputObject = $Entry; MethodName = 'GetElement'; Arguments = @{ Type = $Type } }).Element
    }
}

function Invoke-BootEdit([string[]]$Arguments) {
    $ErrorActionPreference = 'Continue'
    $global:LASTEXITCODE = -1
    $output = bcdedit.exe @Arguments 2>&1
    if ($global:LASTEXITCODE -ne 0) {
        throw "bcdedit $Arguments has failed: $output"
    }
}

$store = (Invoke-BootMethod @{ Namespace = 'root/WMI'; ClassName = 'BcdStore'; MethodName = 'OpenStore'; Arguments = @{ File = '' } }).Store
$entry = (Invoke-BootMethod @{ InputObject = $store; MethodName = 'OpenObject'; Arguments = @{ Id = $currentEntry } }).Object
$ignoresFailures = (Get-BootOption $entry $bootStatusPolicy).Integer -eq $ignoreAllFailures
$skipsRecovery = (Get-BootOption $entry $recoveryEnabled).Boolean -eq $false

$edits = @()
if ($env:SKIP_REPAIR -eq 'yes') {
    if (-not $ignoresFailures) {
        $edits += '/set {current} bootstatuspolicy IgnoreAllFailures'
    }
    if (-not $skipsRecovery) {
        $edits += '/set {current} recoveryenabled No'
    }
}
else {
    if ($ignoresFailures) {
        $edits += '/deletevalue {current} bootstatuspolicy'
    }
    if ($skipsRecovery) {
        $edits += '/set {current} recoveryenabled Yes'
    }
}

if ($args) {
    foreach ($edit in $edits) {
        Invoke-BootEdit $edit.Split(' ')
        "bcdedit $edit"
    }
}
elseif ($edits) {
    @{ needs_change = $true; message = 'would run bcdedit ' + ($edits -join ' and ') }
}
else {
    $false
}
