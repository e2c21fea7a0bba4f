# Create a registry key and set or remove its values, or remove the key.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: flush
# include: user-hive

# Run one step for the named values. If it may be denied, the check afterwards shows whether it was.
function Invoke-RegistryStep([string[]]$ValueNames, [scriptblock]$Step) {
    try {
        & $Step
    }
    catch [UnauthorizedAccessException], [Security.SecurityException] {
        if (-not $Params.may_be_denied) {
            $subject = $Params.path
            if ($ValueNames.Count) {
                $subject += ' [' + (($ValueNames -replace '^$', '(Default)') -join ', ') + ']'
            }
            if ($Params.user) {
                $subject += " for $($Params.user)"
            }
            throw "Windows denies the change of ${subject}: $($_.Exception.GetBaseException().Message)"
        }
    }
}

$writeKey = {
    param([string]$Hive, [string]$Path)
    $root = Get-Item -LiteralPath "Registry::$Hive"
    if ($Params.absent) {
        Invoke-RegistryStep @() { $root.DeleteSubKeyTree($Path, $false) }
        Save-RegistryKey $Hive ($Path -replace '(^|\\)[^\\]*$', '')
        if ($Hive -eq 'HKEY_CLASSES_ROOT') {
            # This root merges two hives, and the parent may be in the other one.
            Save-MachineHive 'SOFTWARE'
            Save-RegistryKey 'HKEY_CURRENT_USER' 'Software\Classes'
        }
        return
    }
    $names = @($Params.remove) + @($Params.write | ForEach-Object { $_.name })
    $key = Invoke-RegistryStep $names { $root.CreateSubKey($Path) }
    if ($null -eq $key) {
        return
    }
    foreach ($name in $Params.remove) {
        Invoke-RegistryStep $name { $key.DeleteValue($name, $false) }
    }
    foreach ($value in $Params.write) {
        Invoke-RegistryStep $value.name {
            switch ($value.kind) {
                'Binary' { $key.SetValue($value.name, [Convert]::FromBase64String($value.data), 'Binary') }
                'MultiString' { $key.SetValue($value.name, [string[]]@($value.data), 'MultiString') }
                'DWord' { $key.SetValue($value.name, [int]$value.data, 'DWord') }
                'QWord' { $key.SetValue($value.name, [long]$value.data, 'QWord') }
                default { $key.SetValue($value.name, [string]$value.data, $value.kind) }
            }
        }
    }
    $key.Close()
    Save-RegistryKey $Hive $Path
}

if ($Params.user) {
    Use-UserKey $Params.user $Params.key $writeKey {
        param([string]$Sid)
        (Get-NativeApi).NewProfile($Sid, ($Params.user -replace '^.*\\|@.*$', ''))
        Save-MachineHive 'SOFTWARE'
    }
}
else {
    & $writeKey $Params.hive $Params.key
}
if ($Params.environment_scope) {
    # Removing a nonexistent variable makes .NET broadcast WM_SETTINGCHANGE.
    [Environment]::SetEnvironmentVariable('PREFLIGHT_NONE', [NullString]::Value, $Params.environment_scope)
}
