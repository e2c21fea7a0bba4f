# Test the logon password, store it as an LSA secret, and then set or remove the Winlogon values.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: flush
# include: password

$login = $Params.login
if ($login -and $login.domain -in '', '.', $env:COMPUTERNAME -and (Compare-Password $login.name $login.password) -eq 'other') {
    # A later task may create the account, and Windows may not know a Microsoft account's newest password.
    if (Get-LocalUser | Where-Object { $_.Name -eq $login.name -and "$($_.PrincipalSource)" -ne 'MicrosoftAccount' }) {
        throw "the password of $($login.name) is wrong or has expired: correct it, or set it with a 'user' task before this task"
    }
}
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
