# Report whether the machine or the account WHO has OneDrive. With an argument, remove it.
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
$shared = "$env:ProgramFiles\Microsoft OneDrive"
$folders = @($shared)
if ($profilePath) {
    $folders += Join-Path -Path $profilePath -ChildPath 'AppData\Local\Microsoft\OneDrive'
}
$installed = @($folders | Where-Object { Test-Path -LiteralPath "$_\OneDrive.exe" })
if (-not $args) {
    return $installed.Count -gt 0
}

function Invoke-Setup([string]$Folder, [string]$Arguments) {
    $installers = @(Get-ChildItem -LiteralPath $Folder -Directory | ForEach-Object { "$($_.FullName)\OneDriveSetup.exe" })
    $installers += "$env:SystemRoot\System32\OneDriveSetup.exe", "$env:SystemRoot\SysWOW64\OneDriveSetup.exe"
    $installer = $installers | Where-Object { Test-Path -LiteralPath $_ } | Select-Object -First 1
    if (-not $installer) {
        throw 'cannot remove OneDrive: OneDriveSetup.exe was not found'
    }
    Start-Process -FilePath $installer -ArgumentList $Arguments -Wait
}

foreach ($folder in $installed) {
    $running = @(Get-Process | Where-Object { "$($_.Path)".StartsWith("$folder\", 'OrdinalIgnoreCase') })
    $running | Stop-Process -Force
    $running | Wait-Process -Timeout 30 -ErrorAction SilentlyContinue
    if ($folder -eq $shared) {
        Invoke-Setup $folder '/uninstall /allusers'
    }
    elseif ($profilePath -eq $env:USERPROFILE) {
        Invoke-Setup $folder '/uninstall'
    }
    else {
        # The uninstaller only serves the account that runs it. Synchronised files are elsewhere.
        [IO.File]::Delete((Join-Path -Path $folder -ChildPath 'OneDrive.exe'))
        $link = "$profilePath\AppData\Roaming\Microsoft\Windows\Start Menu\Programs\OneDrive.lnk"
        if (Test-Path -LiteralPath $link) {
            Remove-Item -LiteralPath $link -Force
        }
        try {
            [IO.Directory]::Delete($folder, $true)
        }
        catch {
            # Explorer keeps the shell extension open while the account is signed in.
            "some files remain in ${folder}: $($_.Exception.Message)"
        }
    }
    if (Test-Path -LiteralPath "$folder\OneDrive.exe") {
        throw "OneDrive is still installed in $folder"
    }
}
