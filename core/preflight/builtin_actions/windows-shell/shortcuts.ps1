# Report whether an account's desktop has shortcuts. With an argument, remove them.
$ErrorActionPreference = 'Stop'
$profilePath = $env:USERPROFILE
if ($env:WHO) {
    # An account named like the computer must be qualified, or it resolves to the computer.
    $name = $env:WHO -replace '^\.\\', "$env:COMPUTERNAME\"
    if ($name -eq $env:COMPUTERNAME) {
        $name = "$name\$name"
    }
    $sid = $name
    if ($name -notmatch '^S-1-[\d-]+$') {
        $account = New-Object -TypeName System.Security.Principal.NTAccount -ArgumentList $name
        $sid = $account.Translate([System.Security.Principal.SecurityIdentifier]).Value
    }
    $machine = Get-Item -LiteralPath 'Registry::HKEY_LOCAL_MACHINE'
    $entry = $machine.OpenSubKey("SOFTWARE\Microsoft\Windows NT\CurrentVersion\ProfileList\$sid")
    # An account that has never signed in may have no profile.
    $profilePath = ''
    if ($entry) {
        $profilePath = $entry.GetValue('ProfileImagePath')
    }
}
$folders = @("$env:PUBLIC\Desktop")
if ($profilePath) {
    $folders += "$profilePath\Desktop"
    $folders += @(Get-ChildItem -LiteralPath $profilePath -Directory -Filter 'OneDrive*' | ForEach-Object { "$($_.FullName)\Desktop" })
    $hive = 'Registry::HKEY_CURRENT_USER'
    if ($env:WHO) {
        $hive = "Registry::HKEY_USERS\$sid"
    }
    $key = "$hive\Software\Microsoft\Windows\CurrentVersion\Explorer\User Shell Folders"
    if (Test-Path -LiteralPath $key) {
        $desktop = (Get-Item -LiteralPath $key).GetValue('Desktop', '', 'DoNotExpandEnvironmentNames')
        $folders += $desktop -replace '%USERPROFILE%', $profilePath.Replace('$', '$$')
    }
}
$existing = @($folders | Where-Object { $_ -and (Test-Path -LiteralPath $_) } | Sort-Object -Unique | ForEach-Object {
    Get-ChildItem -LiteralPath $_ -File | Where-Object { $_.Extension -in '.lnk', '.url', '.website' }
})
if ($args) {
    foreach ($file in $existing) {
        "removing $($file.FullName)"
        Remove-Item -LiteralPath $file.FullName -Force
    }
}
else {
    $existing.Count -gt 0
}
