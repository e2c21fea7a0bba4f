# User profiles and their hives. A hive file is JSON: {path below its root: values}. State "mounts":
# {key: file}, and "hive_loads": the files ever loaded, marked if batch.ps1 was the caller.
# Sources: win_user_profile.ps1 and win_regedit.ps1 of ansible.windows.
# Assumed: a profile is a copy of the default one, and a loaded file cannot be loaded again.

function New-StandInProfile([string]$Sid, [string]$Name) {
    $list = (Get-Item 'Registry::HKEY_LOCAL_MACHINE').CreateSubKey('SOFTWARE\Microsoft\Windows NT\CurrentVersion\ProfileList')
    if ($list.OpenSubKey($Sid)) { throw 'the profile already exists (0x800700B7)' }
    if (Test-Path "C:\Users\$Name") { $Name += '.PC' }
    if ($list.GetValue('Default')) { Copy-Item -LiteralPath $list.GetValue('Default') -Destination "C:\Users\$Name" -Recurse }
    $list.CreateSubKey($Sid).SetValue('ProfileImagePath', "C:\Users\$Name", 'ExpandString')
}

function reg.exe([string]$Verb, [string]$Mount, [string]$File) {
    $Mount = $Mount -replace '^HKU', 'HKEY_USERS'
    $global:LASTEXITCODE = 1
    if ((Get-StandInState faults).reg -eq $Verb) { return 'ERROR: Access is denied.' }
    if ($Verb -eq 'load') {
        if ($File -in (Get-StandInState mounts).Values) { return 'ERROR: The file is in use.' }
        $keys = Get-Content -LiteralPath $File -Raw | ConvertFrom-Json -AsHashtable
        Edit-StandInState registry {
            $state[$Mount] = @{}
            foreach ($below in $keys.Keys) { $state["$Mount\$below"] = $keys[$below] }
        }
        Edit-StandInState hive_loads { $state[$batchCall ? "$File in a batch" : $File] = $true }
        Edit-StandInState mounts { $state[$Mount] = $File }
    }
    else {
        $keys = @{}
        Edit-StandInState registry {
            $state.Remove($Mount)
            foreach ($full in @($state.Keys) -like "$Mount\*") {
                $keys[$full.Substring($Mount.Length + 1)] = $state[$full]
                $state.Remove($full)
            }
        }
        Set-Content -LiteralPath (Get-StandInState mounts)[$Mount] -Value (ConvertTo-Json $keys -Depth 10)
        Edit-StandInState mounts { $state.Remove($Mount) }
    }
    $global:LASTEXITCODE = 0
}
