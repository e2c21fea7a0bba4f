# Access to the registry of another account, whether or not it is signed in.
# include: accounts
# include: registry

function Test-HiveLoaded([string]$Name) {
    (Get-Item -LiteralPath 'Registry::HKEY_USERS').GetSubKeyNames() -contains $Name
}

# Return the error message, or nothing on success.
function Invoke-Reg([string[]]$Arguments) {
    $ErrorActionPreference = 'Continue'
    $global:LASTEXITCODE = -1
    $output = & reg.exe @Arguments 2>&1
    if ($global:LASTEXITCODE -ne 0) {
        "reg.exe exited with ${global:LASTEXITCODE}: $output"
    }
}

function Dismount-Hive([string]$Mount) {
    foreach ($attempt in 1..5) {
        $failure = Invoke-Reg 'unload', "HKU\$Mount"
        if (-not $failure) {
            return
        }
        # An error may have left a key open, and a virus scanner may be reading one.
        [GC]::Collect()
        [GC]::WaitForPendingFinalizers()
        Start-Sleep -Milliseconds 200
    }
    throw "cannot unload HKU\$Mount ($failure): run the task again or restart before the account signs in"
}

# Call $Action with the hive and path at which the account's key is available during the call.
# An account without a profile is represented by the default profile, which it will get a copy of,
# unless $CreateProfile is given: that is called with the SID. So is an account that $MayBeNew and
# does not exist.
function Use-UserKey([string]$User, [string]$Path, [scriptblock]$Action, [scriptblock]$CreateProfile, [bool]$MayBeNew) {
    $sid = Get-AccountSid $User $MayBeNew
    if (Test-HiveLoaded $sid) {
        return & $Action 'HKEY_USERS' "$sid\$Path"
    }
    if ($PreflightMayBeStopped) {
        throw [OperationCanceledException]::new('a stop would leave the hive loaded')
    }
    $mount = 'PreflightUserHive'
    $mutex = New-Object -TypeName System.Threading.Mutex -ArgumentList $false, "Global\$mount"
    $isOwner = $false
    try {
        try {
            $isOwner = $mutex.WaitOne(60000)
        }
        catch [System.Threading.AbandonedMutexException] {
            $isOwner = $true
        }
        if (-not $isOwner) {
            throw 'another run is editing the registry of a signed-out account: try again'
        }
        # A run that was killed may have left its hive loaded.
        if (Test-HiveLoaded $mount) {
            Dismount-Hive $mount
        }
        $folder = Get-MachineValue "$profileList\$sid" 'ProfileImagePath'
        if (-not $folder -and $CreateProfile) {
            & $CreateProfile $sid
            $folder = Get-MachineValue "$profileList\$sid" 'ProfileImagePath'
        }
        elseif (-not $folder) {
            $folder = Get-MachineValue $profileList 'Default'
        }
        $file = "$folder\NTUSER.DAT"
        $subKey = "\$Path"
        if ($Path -match '^Software\\Classes(\\.*|)$') {
            $file = "$folder\AppData\Local\Microsoft\Windows\UsrClass.dat"
            $subKey = $Matches[1]
        }
        # Loading a missing file would create an empty hive.
        if (-not (Test-Path -LiteralPath $file)) {
            throw "the registry file $file does not exist: sign in as $User once"
        }
        $failure = Invoke-Reg 'load', "HKU\$mount", $file
        if ($failure) {
            throw "cannot load $file ($failure)"
        }
        & $Action 'HKEY_USERS' "$mount$subKey"
        # A cancel would abort an unload in the finally block. If it aborts this one, that one follows.
        Dismount-Hive $mount
    }
    finally {
        try {
            if ($isOwner -and (Test-HiveLoaded $mount)) {
                Dismount-Hive $mount
            }
        }
        finally {
            if ($isOwner) {
                $mutex.ReleaseMutex()
            }
            $mutex.Dispose()
        }
    }
}
