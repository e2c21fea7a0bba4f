# Store the logon password as an LSA secret, and then set or remove the Winlogon values.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: flush

if ($null -ne $Params.secret) {
    (Get-NativeApi).SetSecret('DefaultPassword', $Params.secret)
    Save-MachineHive 'SECURITY'
}
$key = (Get-Item -LiteralPath 'Registry::HKEY_LOCAL_MACHINE').CreateSubKey($Params.key)
foreach ($value in $Params.values) {
    if ($null -eq $value.data) {
        $key.DeleteValue($value.name, $false)
    }
    else {
        $key.SetValue($value.name, [string]$value.data, 'String')
    }
}
$key.Close()
Save-MachineHive 'SOFTWARE'
