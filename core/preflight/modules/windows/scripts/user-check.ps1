# Report a local account's flags, group SIDs and profile, and whether it has the given password.
param([psobject]$Params)
$ErrorActionPreference = 'Stop'
# include: registry
# include: win32
# include: password

$groups = @(foreach ($name in $Params.groups) {
    $group = Get-LocalGroup | Where-Object { $_.Name -eq $name -or $_.SID.Value -eq $name }
    @{ name = $name; sid = [string]$group.SID.Value }
})
$state = @{ exists = $false; password = ''; member = @(); groups = $groups }
$user = Get-LocalUser | Where-Object { $_.Name -eq $Params.name }
if ($user) {
    $state.exists = $true
    $account = Get-CimInstance -ClassName Win32_UserAccount -Filter "LocalAccount = TRUE AND SID = '$($user.SID.Value)'"
    $memberships = Get-CimAssociatedInstance -InputObject $account -ResultClassName Win32_Group
    $state.member = @($memberships | Where-Object { $_ } | ForEach-Object { $_.SID })
    $state.enabled = [bool]$user.Enabled
    $state.locked = [bool]$account.Lockout
    $state.password_expires = [bool]$account.PasswordExpires
    $state.has_profile = [bool](Get-MachineValue "$profileList\$($user.SID.Value)" 'ProfileImagePath')
    if ($Params.password -and -not $state.locked) {
        $state.password = Compare-Password $user.Name $Params.password
    }
}
$profiles = Get-MachineValue $profileList 'ProfilesDirectory'
if (-not $state.has_profile -and $profiles -and (Test-Path -LiteralPath "$profiles\$($Params.name)")) {
    $state.stray_folder = "$profiles\$($Params.name)"
}
Send-PreflightResult $state
